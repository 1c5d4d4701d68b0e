// The list of bridges, and one bridge with its queue and rules.
import { find, get, path, post, remove } from '../lib/api.js'
import { confirmAction } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { UNKNOWN, formatBytes, formatCount, formatDateTime, formatDuration, formatReason, pluralize } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo, linkToItem } from '../lib/route.js'
import { table } from '../lib/table.js'
import {
  actionButton, address, badge, card, emptyState, facts, fullName, missingNotice, muted, name, notice, pageHeader, reasonText
} from '../lib/widgets.js'
import { createQueuePanel } from './queue.js'

const TONES = { connected: 'good', connecting: 'warn', disconnected: 'bad', blocked: 'bad', standby: 'warn' }

const stateBadge = (bridge, stale) => stale ? badge('plain', UNKNOWN) : badge(TONES[bridge.state] ?? 'plain', bridge.state)

export function showBridges ({ signal }) {
  const render = (page, stale) => [
    missingNotice(page.missing),
    table([
      { title: 'Bridge', cell: (bridge) => h('a', { href: linkToItem('bridges', bridge.name) }, name(bridge.name)) },
      { title: 'State', cell: (bridge) => [stateBadge(bridge, stale), h('small', {}, reasonText(bridge.last_error))] },
      { title: 'Remote broker', wide: true, cell: (bridge) => address(bridge.address) },
      { title: 'Node', cell: (bridge) => bridge.node || muted('–') },
      { title: 'Queued', numeric: true, cell: (bridge) => formatCount(bridge.queue?.messages) },
      { title: 'Oldest', numeric: true, cell: ({ queue }) => queue?.messages === 0 ? muted('–') : formatDuration(queue?.age_s) },
      { title: 'Sent', numeric: true, cell: (bridge) => formatCount(bridge.outgoing?.messages) },
      { title: 'Received', numeric: true, cell: (bridge) => formatCount(bridge.incoming?.messages) }
    ], page.bridges, { empty: ['No bridges. They are defined under ', h('code', {}, 'bridges'), ' in the configuration file.'] })
  ]
  return [pageHeader('Bridges'), card('', livePanel({ signal, load: (attempt) => get('/bridges', {}, attempt), render }).element)]
}

function describeTraffic (traffic) {
  if (!traffic) return UNKNOWN
  const drops = traffic.drops.map(({ reason, count }) => `, ${formatCount(count)} dropped (${formatReason(reason)})`)
  return `${pluralize(traffic.messages, 'message')}, ${formatBytes(traffic.bytes)}${drops.join('')}`
}

function renderConnection (bridge) {
  return facts([
    ['Node', bridge.node],
    ['Remote broker', bridge.address && name(bridge.address, 200)],
    ['Protocol', bridge.protocol && `MQTT ${bridge.protocol}`],
    ['Client identifier', bridge.client_id && name(bridge.client_id)],
    ['In this state since', bridge.since && formatDateTime(bridge.since)],
    ['Connections', `${formatCount(bridge.connects)} made, ${formatCount(bridge.failures)} failed or lost`],
    ['Sent', describeTraffic(bridge.outgoing)],
    ['Received', describeTraffic(bridge.incoming)],
    ['Configured on', bridge.configured_on.join(', ') || 'no responding node']
  ])
}

function renderQueue ({ queue, first_message: first }) {
  if (!queue) return emptyState('Unknown: the queue does not exist yet, or its store leader did not respond.')
  return facts([
    ['Messages', `${formatCount(queue.messages)} of ${formatCount(queue.max_messages)}`],
    ['Size', `${formatBytes(queue.bytes)} of ${formatBytes(queue.max_bytes)}`],
    queue.messages > 0 && ['Oldest message', formatDuration(queue.age_s)],
    ['Dropped, queue full', formatCount(queue.dropped)],
    first && ['First message',
      [first.topic ? name(first.topic) : 'expired', `, QoS ${first.qos}, ${formatBytes(first.payload_bytes)}`]]
  ])
}

function renderRules (rules) {
  const prefix = (text) => text ? name(text) : muted('–')
  return table([
    { title: 'Topic filter', cell: (rule) => name(rule.filter, 200) },
    { title: 'Direction', cell: (rule) => rule.direction },
    { title: 'QoS', cell: (rule) => rule.qos },
    { title: 'Local prefix', cell: (rule) => prefix(rule.local_prefix) },
    { title: 'Remote prefix', cell: (rule) => prefix(rule.remote_prefix) }
  ], rules, { empty: 'No rules.' })
}

function renderActions (bridge, refresh) {
  const skip = () => confirmAction({
    title: 'Discard the first message?',
    text: ['The first message in the queue of ', name(bridge.name), ' is never forwarded. This cannot be undone.'],
    action: 'Discard message',
    run: () => post(path`/bridges/${bridge.name}/skip`),
    done: 'The message was discarded.'
  })
  const deleteQueue = () => confirmAction({
    title: 'Delete this bridge?',
    text: ['The session of ', name(bridge.name), ' and all its queued messages are deleted. This cannot be undone.'],
    action: 'Delete bridge',
    run: () => remove(path`/bridges/${bridge.name}`),
    done: 'The bridge was deleted.'
  })
  const thenRefresh = (act) => async () => { if (await act()) refresh() }
  return h('div', { class: 'actions' },
    actionButton('Discard first message', thenRefresh(skip), { class: 'danger', disabled: !bridge.first_message }),
    bridge.state === 'unconfigured' && actionButton('Delete', thenRefresh(deleteQueue), { class: 'danger' }))
}

export function showBridge ({ name: bridgeName, signal }) {
  const queue = createQueuePanel(`$bridge/${bridgeName}`, signal)
  const refresh = () => [panel, queue].forEach((each) => each.refresh())
  function render ({ bridge, missing }, stale) {
    if (!bridge) return emptyState('There is no bridge named ', name(bridgeName), '.')
    return [
      h('div', { class: 'page-header' },
        h('div', { class: 'subject' }, fullName(bridge.name), stateBadge(bridge, stale)), renderActions(bridge, refresh)),
      missingNotice(missing),
      bridge.last_error && notice('bad', reasonText(bridge.last_error)),
      bridge.differs_on.length > 0 && notice('warn', `The definition differs on ${bridge.differs_on.join(', ')}.`),
      h('div', { class: 'columns' }, card('Connection', renderConnection(bridge)), card('Queue', renderQueue(bridge))),
      card('Rules', renderRules(bridge.rules))
    ]
  }
  const panel = livePanel({ signal, load: async (attempt) => await find(path`/bridges/${bridgeName}`, attempt) ?? {}, render })
  return [pageHeader('Bridge', h('a', { href: linkTo('bridges') }, 'All bridges')), panel.element, queue.element]
}
