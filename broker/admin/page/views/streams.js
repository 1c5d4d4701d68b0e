// The list of streams and work queues, and the page of each.
import { find, get, isConfined, path, post } from '../lib/api.js'
import { confirmAction, showToast } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { UNKNOWN, formatBytes, formatCount, formatDateTime, formatDuration, pluralize } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import {
  actionButton, badge, card, clientLink, emptyState, facts, fullName, meter, muted, name, notice, pageHeader, queueLink,
  sinkLink, streamLink
} from '../lib/widgets.js'
import { addQueue, addStream, listDeadLetterActions } from './stream-forms.js'
import { createMessagesCard } from './stream-messages.js'

export const POLL_MS = 2000

const renderFilters = (filters) => filters.map((filter) => h('div', {}, name(filter)))
const renderTime = (time) => time ? formatDateTime(time) : muted('–')
export const renderWait = (consumer) => Number(consumer.lag_messages) === 0 ? muted('–') : formatDuration(consumer.lag_s)
const describeSource = ({ source }) => source === 'file' ? 'a configuration file' : 'the API or ternctl'
export const countColumn = (title, field) => ({ title, numeric: true, cell: (row) => formatCount(row[field]) })

export const LAG_COLUMNS = [countColumn('Lag', 'lag_messages'), { title: 'Oldest', numeric: true, cell: renderWait }]

// A sum that lacks a shard's partitions is unknown.
export const hideIfPartial = (columns) =>
  columns.map((column) => ({ ...column, cell: (row) => row.partial ? UNKNOWN : column.cell(row) }))

function renderSize ({ bytes, limit_bytes: limit, definition }) {
  const text = `${formatBytes(bytes)} of ${formatBytes(limit)}`
  // A stream that drops its oldest messages is meant to fill up.
  return definition.full === 'refuse' ? meter('Size', Number(bytes), Number(limit), text) : text
}

function renderBadges (info) {
  const isUnserved = !info.partial && info.member_count === 0 && info.lag_messages > 0
  return [info.full && badge('bad', 'full'), info.blocked && badge('bad', 'blocked'), isUnserved && badge('warn', 'no members')]
    .map((each) => each && [' ', each])
}

function renderLists ([{ streams }, { queues }]) {
  return [
    card('Streams', table([
      { title: 'Stream', cell: (stream) => [streamLink(stream.definition.name), renderBadges(stream)] },
      { title: 'Topic filters', wide: true, cell: (stream) => renderFilters(stream.definition.filters) },
      ...hideIfPartial([
        { title: 'Size', cell: renderSize },
        { title: 'Oldest message', cell: (stream) => renderTime(stream.oldest) },
        countColumn('Messages', 'messages')])
    ], streams.filter(({ kind }) => kind === 'stream'),
    { empty: ['No streams. To keep the history of topics: ', h('code', {}, 'ternctl stream add NAME FILTER')] })),
    card('Work queues', table([
      { title: 'Queue', cell: (queue) => [queueLink(queue.definition.name), renderBadges(queue)] },
      { title: 'Topic filter', wide: true, cell: (queue) => name(queue.definition.filter) },
      ...hideIfPartial([...LAG_COLUMNS, countColumn('Members', 'member_count'), countColumn('In flight', 'in_flight'),
        countColumn('Dead letters', 'dead_letters')])
    ], queues, { empty: ['No work queues. To share messages among workers: ', h('code', {}, 'ternctl queue add NAME FILTER')] }))
  ]
}

export function showStreams ({ signal }) {
  const load = (attempt) => Promise.all([get('/streams', {}, attempt), get('/queues', {}, attempt)])
  const panel = livePanel({ signal, load, render: renderLists })
  const addButton = (label, add) => !isConfined() && actionButton(label, async () => { if (await add()) panel.refresh() })
  return [pageHeader('Streams', addButton('Add stream', addStream), addButton('Add queue', addQueue)), panel.element]
}

function renderReaders ({ worst, count, partial }) {
  return (count > 0 || partial) && card('Durable readers',
    table([
      { title: 'Client', cell: (reader) => [clientLink(reader.client_id), reader.lost > 0 && [' ', badge('bad', 'losses')]] },
      { title: 'Subscription', wide: true, cell: (reader) => name(reader.subscription) },
      { title: 'State', cell: (reader) => reader.connected ? 'connected' : 'offline' },
      countColumn('Lag', 'lag_messages'), countColumn('Lost', 'lost')
    ], worst, { empty: 'None was found.' }),
    count > worst.length && muted(`Showing the worst ${formatCount(worst.length)} of ${formatCount(count)}.`),
    partial && notice('warn', h('strong', {}, 'Incomplete. '), 'A shard did not respond, or there are too many readers.'))
}

function renderStream (stream) {
  const { definition } = stream
  return [
    h('div', { class: 'columns' },
      card('Contents', facts([
        ['Messages', formatCount(stream.messages)],
        ['Size', renderSize(stream)],
        ['Oldest message', renderTime(stream.oldest)],
        ['Newest message', renderTime(stream.newest)]
      ])),
      card('Definition', facts([
        stream.kind === 'dead_letters'
          ? ['Dead letters of', name(definition.name.replace(/\.dead$/, ''))]
          : ['Topic filters', renderFilters(definition.filters)],
        ['Maximum age', definition.max_age],
        ['When full', definition.full === 'refuse' ? 'refuses publishes' : 'drops the oldest messages'],
        ['QoS 0', definition.keep_qos0 ? 'kept' : 'left out'],
        ['Defined by', describeSource(stream)]
      ]))),
    stream.consumers.length > 0 && card('Consumers', table([
      { title: 'Queue or sink', cell: (consumer) => (consumer.kind === 'sink' ? sinkLink : queueLink)(consumer.name) },
      ...LAG_COLUMNS, countColumn('Lost', 'lost')
    ], stream.consumers)),
    stream.readers && renderReaders(stream.readers),
    stream.partitions.length > 1 && card('Partitions', table([
      { title: 'Partition', cell: (partition) => [partition.partition, renderBadges(partition)] },
      { title: 'Shard', cell: (partition) => partition.shard },
      { title: 'Size', numeric: true, cell: (partition) => formatBytes(partition.bytes) },
      countColumn('Messages', 'messages')
    ], stream.partitions))
  ]
}

function renderQueue (queue) {
  const { definition } = queue
  const { retry } = definition
  return [
    h('div', { class: 'columns' },
      card('Work', facts([
        ['Lag', pluralize(queue.lag_messages, 'message')],
        ['Oldest', renderWait(queue)],
        ['In flight', formatCount(queue.in_flight)],
        ['Retrying', formatCount(queue.retrying)],
        ['Finished', formatCount(queue.finished)],
        ['Dead letters', formatCount(queue.dead_letters)],
        ['Lost', formatCount(queue.lost)]
      ])),
      card('Definition', facts([
        ['Topic filter', name(definition.filter, 200)],
        ['Stream', [streamLink(definition.stream ?? definition.name), `, ${formatBytes(queue.bytes)}`]],
        ['Dead letters in', streamLink(`${definition.name}.dead`)],
        ['Order', definition.order === 'topic' ? 'per topic' : 'none'],
        ['Acknowledgement timeout', definition.ack_timeout],
        ['Prefetch', String(definition.prefetch ?? 'adaptive')],
        ['Attempts', `${retry.attempts}, with pauses from ${retry.min} to ${retry.max}`],
        ['Defined by', describeSource(queue)]
      ]))),
    card('Members',
      table([{ title: 'Client', cell: (member) => clientLink(member.client_id) }, countColumn('In flight', 'in_flight')],
        queue.members, { empty: 'No member is connected.' }),
      queue.member_count > queue.members.length &&
        muted(`Showing the busiest ${formatCount(queue.members.length)} of ${formatCount(queue.member_count)}.`))
  ]
}

// `listActions(info)` returns [label, confirm, attributes] for each button.
export function showItem ({ name: itemName, signal }, { title, url, messages, render, listActions, back, onLoad }) {
  function renderPage ({ info }) {
    messages.element.hidden = !info
    if (!info) return emptyState(`There is no ${title.toLowerCase()} named `, name(itemName), '.')
    const buttons = listActions(info).map(([label, confirm, attributes]) => actionButton(label, async () => {
      if (!await confirm()) return
      panel.refresh()
      messages.restart()
    }, attributes))
    return [
      h('div', { class: 'page-header' },
        h('div', { class: 'subject' }, fullName(itemName), renderBadges(info)), h('div', { class: 'actions' }, buttons)),
      info.partial && notice('warn', h('strong', {}, 'Incomplete. '), 'The figures lack a shard that did not respond.'),
      render(info)
    ]
  }
  async function load (attempt) {
    const info = await find(url, attempt)
    onLoad?.(info)
    return { info }
  }
  const panel = livePanel({ signal, intervalMs: POLL_MS, load, render: renderPage })
  const backLink = back ?? h('a', { href: linkTo('streams') }, 'All streams and queues')
  return [pageHeader(title, backLink), panel.element, messages.element]
}

function confirmPurge (url, ...text) {
  return confirmAction({
    title: 'Purge these messages?',
    text: [text, ' This cannot be undone.'],
    action: 'Purge',
    run: async () => showToast(`Purged ${pluralize((await post(url)).purged, 'message')}.`)
  })
}

export function showStream (view) {
  const purge = () => confirmPurge(path`/streams/${view.name}/purge`,
    'All messages of ', name(view.name), ' are deleted, even those that a queue or sink has not finished.')
  return showItem(view, {
    title: 'Stream',
    url: path`/streams/${view.name}`,
    messages: createMessagesCard('Messages', view.name, view),
    render: renderStream,
    listActions: () => [['Purge', purge, { class: 'danger' }]]
  })
}

export function showQueue (view) {
  const purge = () => confirmPurge(path`/queues/${view.name}/purge`,
    'The unfinished messages of ', name(view.name), ' are discarded. Its dead letters stay.')
  return showItem(view, {
    title: 'Work queue',
    url: path`/queues/${view.name}`,
    messages: createMessagesCard('Dead letters', `${view.name}.dead`, view),
    render: renderQueue,
    listActions: (queue) => [
      ...listDeadLetterActions((action) => path`/queues/${view.name}/${action}`, queue, {
        reasonHint: 'rejected, failed, too_large, ack_timeout, connection_lost or expired.',
        retryText: ['They are offered to the members of ', name(view.name), ' again, and to nobody else.']
      }),
      ['Purge', purge, { class: 'danger' }]]
  })
}
