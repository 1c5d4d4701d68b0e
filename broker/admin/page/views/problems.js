// What is wrong now, and what was in the last day.
import { get } from '../lib/api.js'
import { h, update } from '../lib/dom.js'
import { formatDateTime, formatDuration, pluralize } from '../lib/format.js'
import { staleNotice } from '../lib/panel.js'
import { poll } from '../lib/poll.js'
import { linkTo, linkToItem } from '../lib/route.js'
import { badge, clientLink, missingNotice, name, reasonText } from '../lib/widgets.js'
import { runbookLink } from './runbook.js'

const LINKS = new Map([
  ['cluster', () => linkTo('nodes')],
  ['node', () => linkTo('nodes')],
  ['link', () => linkTo('nodes')],
  ['bridge', (bridge) => linkToItem('bridges', bridge)],
  ['stream', (stream) => linkToItem('streams', stream)],
  ['queue', (queue) => linkToItem('queues', queue)],
  ['sink', (sink) => linkToItem('sinks', sink)],
  ['tenant', (tenant) => linkToItem('tenants', tenant)],
  ['hook', () => linkTo('hooks')]
])

function renderSubject ({ subject_type: type, subject }) {
  if (type === 'client') return clientLink(subject)
  const label = name(subject || type)
  return LINKS.has(type) ? h('a', { href: LINKS.get(type)(subject) }, label) : label
}

function describePeriod ({ since, until, occurrences }) {
  const start = formatDateTime(since)
  const period = until ? `${start}, for ${formatDuration((Date.parse(until) - Date.parse(since)) / 1000)}` : `Since ${start}`
  return occurrences > 1 ? `${period}, ${occurrences} times` : period
}

function renderItem (item) {
  const tone = item.severity === 'critical' ? 'bad' : 'warn'
  return h('li', { 'data-kind': item.kind },
    h('span', {}, item.until ? badge('plain', 'resolved') : badge(tone, item.severity)),
    h('strong', {}, renderSubject(item)),
    h('div', {}, reasonText(item.message),
      h('small', {}, describePeriod(item), ' · ', runbookLink(item.runbook, 'Runbook'))))
}

export function problemsPanel ({ signal }) {
  const status = h('div')
  const current = h('ul')
  const summary = h('summary')
  const resolved = h('ul')
  // Outside of update(), which would close it again.
  const fold = h('details', { hidden: true }, summary, resolved)
  const heading = h('h2')
  const element = h('section', { id: 'problems', class: 'card', hidden: true }, heading, current, status, fold)

  function render (state) {
    const { time, problems = [], resolved: past = [], missing } = state.data ?? {}
    element.hidden = !time && !state.error
    const isComplete = !state.error && missing?.length === 0
    update(heading, problems.length > 0 ? pluralize(problems.length, 'problem') : isComplete ? 'No problems' : 'Problems')
    update(current, problems.map(renderItem))
    current.classList.toggle('stale', Boolean(state.error))
    update(status, staleNotice(state) ?? missingNotice(missing))
    fold.hidden = past.length === 0
    update(summary, `${past.length} resolved in the last 24 hours`)
    update(resolved, past.map(renderItem))
  }

  poll({ signal, intervalMs: 2000, load: (attempt) => get('/problems', {}, attempt), onChange: render })
  return element
}
