// Shows one section of the manual's runbooks.md, which the broker serves. It knows only the Markdown that this file uses.
import { h, update } from '../lib/dom.js'
import { table } from '../lib/table.js'
import { button, muted, notice } from '../lib/widgets.js'

const toAnchor = (title) => title.toLowerCase().replace(/[^\w -]/g, '').replaceAll(' ', '-')

function renderInline (text) {
  return text.split(/(`[^`]+`|\*\*.+?\*\*|\[[^\]]+\]\([^)]+\))/).map((part, index) => {
    if (index % 2 === 0) return part
    if (part.startsWith('`')) return h('code', {}, part.slice(1, -1))
    if (part.startsWith('*')) return h('strong', {}, renderInline(part.slice(2, -2)))
    const [label, target] = part.slice(1, -1).split('](')
    return target.startsWith('#') ? runbookLink(target, renderInline(label)) : [renderInline(label), muted(` (${target})`)]
  })
}

function renderBlock (text) {
  if (text.startsWith('|')) {
    const [titles, , ...rows] = text.split('\n').map((line) => line.slice(2, -2).split(' | '))
    return table(titles.map((title, index) => ({ title, wide: true, cell: (row) => renderInline(row[index]) })), rows)
  }
  const [lead, ...items] = text.split(/^- /m).map((part) => renderInline(part.replace(/\s+/g, ' ')))
  return [h('p', {}, lead), items.length > 0 && h('ul', {}, items.map((item) => h('li', {}, item)))]
}

async function showRunbook (anchor) {
  document.querySelector('dialog.runbook')?.close()
  const body = h('div')
  const dialog = h('dialog', { class: 'runbook', 'aria-label': 'Runbook', onclose: () => dialog.remove() },
    body, h('div', { class: 'actions' }, button('Close', () => dialog.close())))
  try {
    const sections = (await (await fetch('runbooks.md')).text()).split(/^## /m).map((section) => section.trim().split('\n\n'))
    const [title, ...blocks] = sections.find(([first]) => toAnchor(first) === anchor)
    update(body, h('h2', { tabindex: -1, autofocus: true }, title), blocks.map(renderBlock))
  } catch {
    update(body, notice('bad', `Cannot load the runbook. It is runbooks.md#${anchor} in the manual.`))
  }
  document.body.append(dialog)
  dialog.showModal()
}

// `target` ends in the anchor of a section.
export function runbookLink (target, label) {
  const anchor = target.split('#')[1]
  function onclick (event) {
    event.preventDefault()
    showRunbook(anchor)
  }
  return h('a', { href: `runbooks.md#${anchor}`, onclick }, label)
}
