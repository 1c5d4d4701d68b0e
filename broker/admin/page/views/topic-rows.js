// Draws a TopicTree as rows that expand and collapse, and handles the keyboard.
import { h, update } from '../lib/dom.js'
import { formatBytes, formatCount, pluralize } from '../lib/format.js'
import { previewPayload } from '../lib/payload.js'
import { emptyState, muted, name } from '../lib/widgets.js'

const ROWS_MAX = 1000
const CHILDREN_MAX = 200
const INDENT_MAX = 10
// A tree of this many nodes opens by itself.
const SMALL_TREE = 40

// `onSelect(topic, clicked)` is called when the user selects a row; `clicked`: a leaf, with the pointer.
export function createTopicRows (tree, selected, onSelect) {
  const element = h('div', { class: 'tree', role: 'tree', tabindex: 0, 'aria-label': 'Topics', onkeydown })
  const expanded = new Map() // by topic; fixed when a row is first drawn, so that rows do not fold up as the tree grows
  const linked = selected
  let search = ''
  let rows = [] // { node, depth, open, omitted }

  const leadsToLinked = (node) => Boolean(linked?.startsWith(`${node.topic}/`))

  function isOpen (node) {
    if (node.children.size === 0) return false
    if (!expanded.has(node.topic)) {
      expanded.set(node.topic, tree.nodes.size <= SMALL_TREE || node.parent.children.size === 1 || leadsToLinked(node))
    }
    return expanded.get(node.topic)
  }

  // The nodes whose topic contains the search text, and those above them.
  function findMatches () {
    const matches = new Set()
    for (const found of tree.nodes.values()) {
      if (!found.topic.toLowerCase().includes(search)) continue
      for (let node = found; node && !matches.has(node); node = node.parent) matches.add(node)
    }
    return matches
  }

  function listRows () {
    const matches = search && findMatches()
    const listed = []
    const pending = []
    function pushChildren (parent, depth) {
      const children = matches ? parent.sortedChildren.filter((child) => matches.has(child)) : parent.sortedChildren
      const shown = children.filter((node, index) => index < CHILDREN_MAX || node.topic === selected || leadsToLinked(node))
      if (children.length > shown.length) pending.push({ depth, omitted: children.length - shown.length })
      pending.push(...shown.reverse().map((node) => ({ node, depth })))
    }
    pushChildren(tree.root, 0)
    while (pending.length > 0 && listed.length < ROWS_MAX) {
      const row = pending.pop()
      listed.push(row)
      row.open = row.node && (matches ? row.node.children.size > 0 : isOpen(row.node))
      if (row.open) pushChildren(row.node, row.depth + 1)
    }
    if (pending.length > 0) listed.push({ depth: 0, omitted: pending.reduce((sum, row) => sum + (row.omitted ?? 1), 0) })
    return listed
  }

  function describeValue (node, open) {
    if (node.value) return h('bdi', { class: 'preview', dir: 'ltr' }, previewPayload(node.value))
    if (node.retained) return muted(formatBytes(node.retained.payload_bytes))
    return muted(node.children.size > 0 && !open && pluralize(node.topics, 'topic'))
  }

  function renderRow ({ node, depth, open, omitted }, index) {
    const indent = Array.from({ length: Math.min(depth, INDENT_MAX) }, () => h('i'))
    if (!node) return h('div', { class: 'row' }, indent, muted(`${formatCount(omitted)} more; use Find or a narrower filter`))
    const branch = node.children.size > 0
    function onclick () {
      if (branch) expanded.set(node.topic, !open)
      select(node, !branch)
    }
    return h('div', {
      id: `topic-row-${index}`,
      class: 'row',
      role: 'treeitem',
      'aria-level': depth + 1,
      'aria-expanded': branch && String(open),
      'aria-selected': String(node.topic === selected),
      onclick
    },
    indent,
    h('span', { class: 'twisty' }),
    node.level ? name(node.level, 48) : muted('(empty)'),
    h('span', { class: 'value' }, describeValue(node, open)),
    node.retained && h('abbr', { title: 'Retained' }, 'R'),
    h('span', { class: 'count', title: 'Live messages' }, node.messages > 0 && formatCount(node.messages)))
  }

  function render () {
    rows = listRows()
    const nothing =
      search ? 'No topic contains this text.' : 'No topics yet. Retained topics appear at once, others with their next message.'
    update(element, rows.length > 0 ? rows.map(renderRow) : emptyState(nothing))
    element.setAttribute('aria-activedescendant', element.querySelector('[aria-selected=true]')?.id ?? '')
  }

  function select (node, clicked) {
    selected = node.topic
    render()
    element.querySelector('[aria-selected=true]')?.scrollIntoView({ block: 'nearest' })
    onSelect(selected, clicked)
  }

  function onkeydown (event) {
    const items = rows.filter((row) => row.node)
    const index = items.findIndex((row) => row.node.topic === selected)
    const { node, open } = items[index] ?? {}
    const setOpen = (value) => {
      if (node?.children.size) expanded.set(node.topic, value)
      return node
    }
    const move = {
      ArrowDown: () => items[index + 1]?.node,
      ArrowUp: () => items[Math.max(0, index - 1)]?.node,
      Home: () => items[0]?.node,
      End: () => items.at(-1)?.node,
      ArrowRight: () => open ? items[index + 1]?.node : setOpen(true),
      ArrowLeft: () => open ? setOpen(false) : node?.parent.parent && node.parent,
      Enter: () => setOpen(!open)
    }[event.key]
    if (!move || event.altKey || event.ctrlKey || event.metaKey) return
    event.preventDefault()
    const target = move()
    if (target) select(target, false)
  }

  return {
    element,
    render,
    selected: () => selected,
    listVisible: () => rows.flatMap((row) => row.node ?? []),
    find (text) {
      search = text.toLowerCase()
      render()
    }
  }
}
