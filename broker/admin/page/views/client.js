// One client: its connection, session and subscriptions, and the actions on it.
import { find, getRows, path, remove } from '../lib/api.js'
import { confirmAction } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { formatCount, formatDateTime, formatDuration, formatExpiry, pluralize } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { actionButton, badge, card, emptyState, facts, fullName, missingNotice, muted, name, notice, pageHeader, reasonText }
  from '../lib/widgets.js'
import { openBanDialog } from './bans.js'

const SUBSCRIPTIONS_MAX = 500

// Each part is { value } or { error }, so that one silent node does not hide the others.
async function loadClient (id, signal) {
  const attempt = (promise) => promise.then((value) => ({ value }), (error) => ({ error }))
  const [connection, session] =
    await Promise.all([attempt(find(path`/clients/${id}`, signal)), attempt(find(path`/sessions/${id}`, signal))])
  if (connection.error && session.error) throw connection.error
  const subscriptions = connection.value || session.value
    ? await attempt(getRows('/subscriptions', { client_id: id }, 'subscriptions', SUBSCRIPTIONS_MAX, signal))
    : {}
  return { connection, session, subscriptions }
}

function renderPart ({ value, error }, absent, render) {
  if (error) return notice('warn', h('strong', {}, 'Unknown: '), reasonText(error.message))
  return value ? render(value) : emptyState(absent)
}

const renderUser = (user) => user ? h('a', { href: linkTo('clients', { user }) }, name(user)) : muted('anonymous')

function renderConnection (client) {
  return facts([
    ['Node', client.node],
    ['Address', client.address],
    ['User', renderUser(client.user_name)],
    ['Protocol', [`MQTT ${client.protocol}`, client.listener, client.tls].filter(Boolean).join(', ')],
    ['Connected since', formatDateTime(client.connected_at)],
    ['Last activity', `${formatDuration(client.idle_s)} ago`],
    ['Keep alive', client.keep_alive_s ? formatDuration(client.keep_alive_s) : 'none'],
    ['In flight', formatCount(client.inflight)],
    !client.durable && ['Queued', formatCount(client.queued)],
    !client.durable && ['Dropped, queue full', formatCount(client.dropped)],
    ['Dropped, slow reader', formatCount(client.dropped_slow)]
  ])
}

function renderSession (session) {
  return facts([
    ['Queued', formatCount(session.queued)],
    ['Dropped, queue full', formatCount(session.dropped)],
    ['User', renderUser(session.user_name)],
    ['Shard', session.shard],
    ['Expiry interval', formatExpiry(session.session_expiry_s)],
    session.expires_in_s !== undefined && ['Expires in', formatDuration(session.expires_in_s)],
    session.will_topic && ['Will topic', name(session.will_topic, 300)],
    session.will_topic && ['Will delay', formatDuration(session.will_delay_s)]
  ])
}

function renderSubscriptions ({ rows, more, missing }) {
  const listOptions = (row) => [
    row.no_local && 'no local',
    row.retain_as_published && 'retain as published',
    row.subscription_identifier && `identifier ${row.subscription_identifier}`
  ].filter(Boolean).join(', ')
  const filterLink = ({ filter }) =>
    h('a', { href: linkTo('topics', { filter: filter.replace(/^\$share\/[^/]+\//, '') }) }, name(filter, 200))
  return [
    missingNotice(missing),
    table([
      { title: 'Topic filter', cell: filterLink },
      { title: 'QoS', cell: (row) => row.qos },
      { title: 'Options', cell: (row) => listOptions(row) || muted('–') }
    ], rows, { empty: 'No subscriptions.' }),
    more && muted(`Showing the first ${SUBSCRIPTIONS_MAX}.`)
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
    h('a', { class: 'button', href: linkTo('trace', { client_id: id }) }, 'Trace'),
    actionButton('Disconnect', thenRefresh(disconnect), { class: 'danger', disabled: !client }),
    actionButton('Ban', thenRefresh(ban), { class: 'danger' }),
    actionButton('Delete session', thenRefresh(deleteSession), { class: 'danger', disabled: !session }))
}

function renderState ({ connection, session }, stale) {
  if (stale || (connection.error && !session.value) || (session.error && !connection.value)) return badge('plain', 'unknown')
  if (connection.value || session.value?.connected) return badge('good', 'connected')
  return badge('plain', session.value ? 'offline' : 'not found')
}

export function showClient ({ name: id, signal }) {
  const panel = livePanel({
    signal,
    intervalMs: 3000,
    load: (attempt) => loadClient(id, attempt),
    render: ({ connection, session, subscriptions }, stale) => [
      h('div', { class: 'page-header' },
        h('div', { class: 'subject' }, fullName(id), renderState({ connection, session }, stale)),
        renderActions(id, connection.value, session.value, panel.refresh)),
      h('div', { class: 'columns' },
        card('Connection', renderPart(connection, 'The client is not connected.', renderConnection)),
        card('Durable session', renderPart(session, 'The client has no durable session.', renderSession))),
      card('Subscriptions', renderPart(subscriptions, 'No subscriptions.', renderSubscriptions))
    ]
  })
  return [pageHeader('Client', h('a', { href: linkTo('clients') }, 'All clients')), panel.element]
}
