// One client: its connection, session, history, subscriptions and queue, and the actions on it.
import { find, get, getRows, isConfined, path, remove } from '../lib/api.js'
import { confirmAction } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { formatBytes, formatCount, formatDateTime, formatDuration, formatExpiry, pluralize } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { actionButton, badge, card, facts, fullName, missingNotice, muted, name, notice, pageHeader, parseBridgeName, reasonText }
  from '../lib/widgets.js'
import { openBanDialog } from './bans.js'
import { showBridge } from './bridges.js'
import { listLastEnds, renderDrops } from './client-history.js'
import { createQueuePanel } from './queue.js'
import { SUBSCRIPTION_COLUMNS } from './subscriptions.js'

const SUBSCRIPTIONS_MAX = 500

// Each part is { value } or { error }, so that one silent node does not hide the others.
async function loadClient (id, signal) {
  const attempt = (promise) => promise.then((value) => ({ value }), (error) => ({ error }))
  const [connection, session] =
    await Promise.all([attempt(find(path`/clients/${id}`, signal)), attempt(find(path`/sessions/${id}`, signal))])
  if (connection.error && session.error) throw connection.error
  const [history, subscriptions] = await Promise.all([
    isConfined() ? {} : attempt(get(path`/explain/clients/${id}`, {}, signal)),
    connection.value || session.value
      ? attempt(getRows('/subscriptions', { client_id: id }, 'subscriptions', SUBSCRIPTIONS_MAX, signal))
      : {}
  ])
  return { connection, session, history, subscriptions }
}

// No card for a part that does not exist.
function renderCard (title, { value, error }, render) {
  if (error) return card(title, notice('warn', h('strong', {}, 'Unknown: '), reasonText(error.message)))
  return value && card(title, render(value))
}

function renderHistory ({ client, missing }) {
  return [missingNotice(missing), facts(listLastEnds(client)),
    client.state === 'absent' && missing.length === 0 && muted('The client is not connected and has no durable session.')]
}

const renderUser = (user) => user ? h('a', { href: linkTo('clients', { user }) }, name(user)) : muted('anonymous')

const describeTraffic = (messages, bytes) => `${pluralize(messages, 'message')}, ${formatBytes(bytes)}`

function renderConnection (client) {
  return facts([
    ['Node', client.node],
    ['Address', client.address],
    ['User', renderUser(client.user_name)],
    ['Session', client.durable ? 'durable' : 'ephemeral'],
    ['Protocol', [`MQTT ${client.protocol}`, client.listener, client.tls].filter(Boolean).join(', ')],
    ['Connected since', formatDateTime(client.connected_at)],
    ['Last activity', `${formatDuration(client.idle_s)} ago`],
    ['Keep alive', client.keep_alive_s ? formatDuration(client.keep_alive_s) : 'none'],
    ['Received from it', describeTraffic(client.messages_received, client.payload_bytes_received)],
    ['Sent to it', describeTraffic(client.messages_sent, client.payload_bytes_sent)],
    ['In flight', formatCount(client.inflight)],
    !client.durable && ['Queued', formatCount(client.queued)],
    !client.durable && ['Dropped, queue full', formatCount(client.dropped)],
    ['Dropped, slow reader', formatCount(client.dropped_slow)]
  ])
}

function renderSession (session) {
  return facts([
    ['Queued', formatCount(session.queued)],
    ['Waiting bytes', formatBytes(session.queued_bytes)],
    ['Dropped, queue full', formatCount(session.dropped)],
    ['User', renderUser(session.user_name)],
    ['Shard', session.shard],
    ['Expiry interval', formatExpiry(session.session_expiry_s)],
    session.expires_in_s !== undefined && ['Expires in', formatDuration(session.expires_in_s)],
    session.will_topic && ['Will topic', name(session.will_topic, 300)],
    session.will_topic && ['Will delay', formatDuration(session.will_delay_s)]
  ])
}

function renderSubscriptions (id, { rows, more, missing }) {
  return [
    missingNotice(missing),
    table(SUBSCRIPTION_COLUMNS, rows, { empty: 'No subscriptions.' }),
    more && muted(`Showing the first ${SUBSCRIPTIONS_MAX}. `, h('a', { href: linkTo('subscriptions', { client_id: id }) }, 'All'))
  ]
}

function renderActions (id, client, session, refresh) {
  const disconnect = () => confirmAction({
    title: 'Disconnect this client?',
    text: [name(id), ' is disconnected and its will is published. A durable session is kept, and the client may reconnect.'],
    action: 'Disconnect',
    run: () => remove(path`/clients/${id}`),
    done: 'The client was disconnected.'
  })
  const deleteSession = () => confirmAction({
    title: 'Delete this session?',
    text: [name(id),
      ` loses ${pluralize(session.subscriptions, 'subscription')} and ${pluralize(session.queued, 'queued message')}.`,
      ' It is disconnected if it is connected. This cannot be undone.'],
    action: 'Delete session',
    run: () => remove(path`/sessions/${id}`),
    done: 'The session was deleted.'
  })
  const ban = () => openBanDialog({
    client: id,
    user: (client ?? session)?.user_name,
    network: /^\[?([\d.]+|[\da-f:.]+)\]?:\d+$/i.exec(client?.address ?? '')?.[1]
  })
  const thenRefresh = (act) => async () => { if (await act()) refresh() }
  return h('div', { class: 'actions' },
    h('a', { class: 'button', href: linkTo('explain', { to: id }) }, 'Explain'),
    h('a', { class: 'button', href: linkTo('trace', { client_id: id }) }, 'Trace'),
    actionButton('Disconnect', thenRefresh(disconnect), { class: 'danger', disabled: !client }),
    !isConfined() && actionButton('Ban', thenRefresh(ban), { class: 'danger' }),
    actionButton('Delete session', thenRefresh(deleteSession), { class: 'danger', disabled: !session }))
}

function renderState ({ connection, session }, stale) {
  if (stale || (connection.error && !session.value) || (session.error && !connection.value)) return badge('plain', 'unknown')
  if (connection.value || session.value?.connected) return badge('good', 'connected')
  return badge('plain', session.value ? 'offline' : 'not connected')
}

function renderColumns (connection, session, history) {
  const left = renderCard('Connection', connection, renderConnection)
  const others = [renderCard('Durable session', session, renderSession), renderCard('History', history, renderHistory)]
  return h('div', { class: 'columns' }, left ? [left, h('div', { class: 'stack' }, others)] : others)
}

export function showClient ({ name: id, signal }) {
  if (parseBridgeName(id)) return showBridge({ name: parseBridgeName(id), signal })
  const queue = createQueuePanel(id, signal)
  const refresh = () => [panel, queue].forEach((each) => each.refresh())
  const panel = livePanel({
    signal,
    intervalMs: 3000,
    load: (attempt) => loadClient(id, attempt),
    render: ({ connection, session, history, subscriptions }, stale) => [
      h('div', { class: 'page-header' },
        h('div', { class: 'subject' }, fullName(id), renderState({ connection, session }, stale)),
        renderActions(id, connection.value, session.value, refresh)),
      renderColumns(connection, session, history),
      history.value?.client.drops.length > 0 && card('Latest dropped messages', renderDrops(history.value.client)),
      renderCard('Subscriptions', subscriptions, (list) => renderSubscriptions(id, list))
    ]
  })
  return [pageHeader('Client', h('a', { href: linkTo('clients') }, 'All clients')), panel.element, queue.element]
}
