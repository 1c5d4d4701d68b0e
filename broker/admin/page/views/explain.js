// Says what would happen to a message, or what has happened to a client.
import { get, path } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { checkbox, readForm, selectField, textField } from '../lib/form.js'
import { formatCount, formatReason } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo, saveQuery } from '../lib/route.js'
import { table } from '../lib/table.js'
import {
  badge, card, clientLink, emptyState, facts, missingNotice, muted, name, notice, pageHeader, queueLink, reasonText, sinkLink,
  streamLink
} from '../lib/widgets.js'
import { listLastEnds, renderDrops } from './client-history.js'

const ROWS_MAX = 50
const OUTCOME_TONES = { sent: 'good', queued: 'warn', dropped: 'bad', kept: 'good', refused: 'bad' }

const renderSummary = (tone, text) => h('p', { class: `notice summary ${tone}`, role: 'status' }, reasonText(text))

const renderOutcome = ({ outcome, reason }) =>
  badge(OUTCOME_TONES[outcome] ?? 'plain', reason ? `${outcome}: ${formatReason(reason)}` : outcome)

const renderRule = ({ rule, source }) => rule && [h('code', {}, name(rule, 200)), h('small', {}, name(source, 200))]

function renderDecision (decision) {
  if (!decision) return undefined
  return [badge(decision.allowed ? 'good' : 'bad', decision.allowed ? 'allowed' : 'denied'), ' ',
    renderRule(decision) || reasonText(decision.detail.replace(/^(allowed|denied): /, ''))]
}

function renderNamesake (id, tenant) {
  const query = { tenant: tenant === '$global' ? '' : tenant, to: id.replace(/^\$tenant\/[^/]+\//, '') }
  return h('div', {}, h('a', { href: linkTo('explain', query) }, tenant))
}

// `right` is a row of facts(). A publisher that was given only by its user has no identifier, and so no history.
function renderClient (title, report, missing, right) {
  const { client_id: id, state, user_name: user, drops } = report
  const absence = missing.length > 0 ? 'unknown' : 'not connected'
  const stateBadge = badge(state === 'connected' ? 'good' : 'plain', state === 'absent' ? absence : state)
  const isStranger = state === 'absent' && !report.last_disconnect
  return card(title,
    facts([
      id && ['Client', [clientLink(id), ' ', stateBadge]],
      ['User', user ? name(user) : muted(isStranger ? 'not known' : 'anonymous')],
      right,
      report.mount_point && ['Mount point', name(report.mount_point)],
      report.found_in.length > 0 && ['Known elsewhere', report.found_in.map((tenant) => renderNamesake(id, tenant))],
      ...id ? listLastEnds(report) : []
    ]),
    drops.length > 0 && [h('h3', {}, 'Latest dropped messages'), renderDrops(report)])
}

const isRefused = ({ publisher, refusal }) => Boolean(refusal) || publisher?.may_publish?.allowed === false

function renderRecipients (answer, topic) {
  const { recipients, sent, queued, dropped } = answer
  const total = sent + queued + dropped
  return card(isRefused(answer) ? 'Recipients, if it were accepted' : 'Recipients',
    table([
      { title: 'Client', cell: (row) => [clientLink(row.client_id), row.user_name && h('small', {}, name(row.user_name, 40))] },
      { title: 'Outcome', cell: (row) => [renderOutcome(row), h('small', {}, reasonText(row.detail))] },
      { title: 'Subscription', cell: (row) => row.filters.map((filter) => h('div', {}, name(filter))) },
      { title: 'Access rule', cell: (row) => renderRule(row.may_read ?? {}) || muted('–') },
      { title: 'QoS', numeric: true, cell: (row) => row.qos }
    ], recipients),
    total > recipients.length && muted(`Showing ${recipients.length} of ${formatCount(total)}, dropped and queued ones first. `,
      h('a', { href: linkTo('subscriptions', { topic }) }, 'All subscribers')))
}

function renderGroups ({ groups, more_groups: more }, topic) {
  return card('Shared groups',
    table([
      { title: 'Group', cell: ({ filter }) => h('a', { href: linkTo('groups', { filter }) }, name(filter)) },
      { title: 'Outcome', cell: (group) => [renderOutcome(group), h('small', {}, reasonText(group.detail))] },
      { title: 'Members', numeric: true, cell: (group) => formatCount(group.members) },
      { title: 'May not read', numeric: true, cell: (group) => formatCount(group.denied) }
    ], groups),
    more && muted('More groups match. ', h('a', { href: linkTo('groups', { topic }) }, 'All groups')))
}

function renderStreams (streams) {
  const links = { queue: queueLink, sink: sinkLink }
  return card('Streams, work queues and sinks', table([
    { title: 'Name', cell: (row) => [(links[row.kind] ?? streamLink)(row.name), h('small', {}, row.kind)] },
    { title: 'Outcome', cell: (row) => [renderOutcome(row), h('small', {}, reasonText(row.detail))] },
    { title: 'Partition', numeric: true, cell: (row) => row.partition }
  ], streams))
}

function renderNearMisses (misses) {
  return card('Filters that nearly match', table([
    { title: 'Topic filter', cell: (miss) => name(miss.filter) },
    { title: 'Difference', wide: true, cell: (miss) => reasonText(miss.difference) },
    { title: 'Client', wide: true, cell: (miss) => clientLink(miss.client_id) }
  ], misses))
}

function chooseTone (answer) {
  const { subscriber, sent, queued, dropped, groups, streams, missing } = answer
  const outcomes = new Set([...groups, ...streams].map(({ outcome }) => outcome))
  const arrives = sent + queued + answer.outside_tenant > 0 ||
    outcomes.has('sent') || outcomes.has('queued') || (outcomes.has('kept') && !subscriber)
  if (isRefused(answer) || !arrives) return 'bad'
  return queued + dropped + missing.length > 0 || outcomes.has('queued') || outcomes.has('dropped') ? 'warn' : 'good'
}

function renderMessageAnswer (answer, topic) {
  const { publisher, subscriber } = answer
  return [
    renderSummary(chooseTone(answer), answer.summary),
    missingNotice(answer.missing),
    answer.notes.map((note) => notice('plain', h('strong', {}, 'Note: '), `${reasonText(note)}.`)),
    h('div', { class: 'columns' },
      publisher && renderClient('Publisher', publisher, answer.missing, ['May publish', renderDecision(publisher.may_publish)]),
      subscriber && renderClient('Subscriber', subscriber, answer.missing, ['May read', renderDecision(subscriber.may_read)])),
    answer.recipients.length > 0 && renderRecipients(answer, topic),
    answer.groups.length > 0 && renderGroups(answer, topic),
    answer.streams.length > 0 && renderStreams(answer.streams),
    answer.near_misses.length > 0 && renderNearMisses(answer.near_misses)
  ]
}

function renderClientAnswers (answers) {
  if (answers.length === 0) {
    return emptyState('Enter a topic to see who would get a message, and why. Nothing is sent. ',
      'Enter only a client to see why it left.')
  }
  return answers.map(({ summary, missing, client }) =>
    [renderSummary('plain', summary), missingNotice(missing), renderClient('', client, missing)])
}

async function loadAnswer (question, signal) {
  const { topic, from, to } = question
  if (topic) return { topic, message: await get('/explain/message', { ...question, limit: ROWS_MAX }, signal) }
  const ids = [...new Set([from, to].filter(Boolean))]
  return { clients: await Promise.all(ids.map((id) => get(path`/explain/clients/${id}`, {}, signal))) }
}

export function showExplain ({ query, signal }) {
  function onsubmit (event) {
    event.preventDefault()
    question = readForm(form)
    saveQuery(question)
    answer.refresh({ discard: true })
  }
  const form = h('form', { class: 'field-row question', onsubmit },
    textField('Topic', 'topic', { type: 'search', value: query.topic, placeholder: 'plant/7/temperature' }),
    textField('From client', 'from', { value: query.from, placeholder: 'any' }),
    textField('To client', 'to', { value: query.to, placeholder: 'all' }),
    textField('Publish as user', 'user', { value: query.user, placeholder: 'its own' }),
    selectField('QoS', 'qos', [['', 'Default'], ['0', '0'], ['1', '1'], ['2', '2']], query.qos),
    textField('Payload bytes', 'payload_bytes', { type: 'number', min: 0, max: 268435455, value: query.payload_bytes }),
    checkbox('Retain', 'retain', query.retain === 'true', 'true'),
    h('button', { class: 'primary' }, 'Explain'))
  let question = readForm(form)
  const answer = livePanel({
    signal,
    intervalMs: 10000,
    load: (attempt) => loadAnswer(question, attempt),
    render: ({ topic, message, clients }) => message ? renderMessageAnswer(message, topic) : renderClientAnswers(clients)
  })
  return [pageHeader('Explain'), card('', form), answer.element]
}
