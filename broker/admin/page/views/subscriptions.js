// Searches the subscriptions by topic, filter and client, and lists them one by one or by shared group.
import { get } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { readForm, searchForm, textField } from '../lib/form.js'
import { formatCount, pluralize } from '../lib/format.js'
import { pagedPanel, showState } from '../lib/panel.js'
import { poll } from '../lib/poll.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { card, clientLink, missingNotice, muted, name, pageHeader, tabs } from '../lib/widgets.js'

const PAGE_ROWS = 50
const SCAN_ROWS = 5000
const GROUPS_MAX = 200
const MEMBERS_SHOWN = 10
const SHARE_PREFIX = /^\$share\/[^/]+\//

const listOptions = (row) => [
  row.no_local && 'no local',
  row.retain_as_published && 'retain as published',
  row.subscription_identifier && `identifier ${row.subscription_identifier}`
].filter(Boolean).join(', ')

const filterLink = ({ filter }) =>
  h('a', { href: linkTo(SHARE_PREFIX.test(filter) ? 'groups' : 'topics', { filter }) }, name(filter, 120))

export const SUBSCRIPTION_COLUMNS = [
  { title: 'Topic filter', wide: true, cell: filterLink },
  { title: 'QoS', cell: (row) => row.qos },
  { title: 'Options', cell: (row) => listOptions(row) || muted('–') }
]

// Reads up to `max` rows from `cursor` on. A page of the API may be short, or empty, without being the last.
async function loadRows (search, cursor, max, signal) {
  const list = { rows: [], missing: [], next: cursor }
  try {
    do {
      const page = await get('/subscriptions', { ...search, cursor: list.next, limit: max - list.rows.length }, signal)
      list.rows.push(...page.subscriptions)
      list.missing.push(...page.missing)
      list.next = page.next
    } while (list.next && list.rows.length < max)
  } catch (error) {
    if (error.status !== 404) throw error
    list.next = '' // there is no such client
  }
  return list
}

const describeEmpty = (noun, missing) => `No ${noun} matches${missing.length > 0 ? ' on the nodes that responded' : ''}.`

function createList (readSearch, signal) {
  const columns = [
    { title: 'Client', cell: (row) => clientLink(row.client_id) },
    ...SUBSCRIPTION_COLUMNS,
    { title: 'Session', cell: (row) => row.durable ? 'durable' : 'ephemeral' }
  ]
  return pagedPanel({
    signal,
    intervalMs: 15000, // a search may have to look at every session
    load: (cursor, attempt) => loadRows(readSearch(), cursor, PAGE_ROWS, attempt),
    render: ({ rows, missing }) =>
      [missingNotice(missing), table(columns, rows, { empty: describeEmpty('subscription', missing) })]
  })
}

function addMember (scan, { filter, client_id: id }) {
  if (!SHARE_PREFIX.test(filter)) return
  if (!scan.groups.has(filter) && scan.groups.size < GROUPS_MAX) scan.groups.set(filter, { filter, count: 0, members: [] })
  const group = scan.groups.get(filter)
  if (!group) scan.full = true
  else if (group.count++ < MEMBERS_SHOWN) group.members.push(id)
}

function renderMembers ({ filter, count, members }) {
  return h('div', { class: 'members' }, [...members].sort().map(clientLink), count > members.length &&
    h('a', { class: 'muted', href: linkTo('subscriptions', { filter }) }, `and ${formatCount(count - members.length)} more`))
}

function renderGroups ({ groups, searched, full, missing, next }) {
  return [
    missingNotice(missing),
    next && muted(`Searching: ${pluralize(searched, 'subscription')} so far…`),
    full && muted(`Showing ${GROUPS_MAX} groups. Narrow the search to see the others.`),
    (groups.size > 0 || !next) && table([
      { title: 'Group', cell: ({ filter }) => name(filter.split('/')[1], 40) },
      { title: 'Topic filter', wide: true, cell: ({ filter }) => filterLink({ filter: filter.replace(SHARE_PREFIX, '') }) },
      { title: 'Members', cell: (group) => formatCount(group.count) },
      { title: 'Clients', wide: true, cell: renderMembers }
    ], [...groups.keys()].sort().map((filter) => groups.get(filter)), { empty: describeEmpty('shared group', missing) })
  ]
}

// The API lists by client, so a group is complete only after all pages. They are read once per search, and not polled.
function createGroupList (readSearch, signal) {
  const element = h('div', { class: 'panel' })
  let running = new AbortController()
  function restart () {
    running.abort()
    running = new AbortController()
    const search = readSearch()
    search.filter ||= '$share/#'
    const scan = { groups: new Map(), searched: 0, full: false, missing: [], next: '' }
    async function load (attempt) {
      const { rows, missing, next } = await loadRows(search, scan.next, SCAN_ROWS, attempt)
      for (const row of rows) addMember(scan, row)
      return Object.assign(scan, { searched: scan.searched + rows.length, missing: [...scan.missing, ...missing], next })
    }
    function onChange (state) {
      showState(element, state, renderGroups)
      if (!state.error && !scan.next) running.abort()
    }
    poll({ signal: AbortSignal.any([signal, running.signal]), intervalMs: 100, retryMs: 2000, load, onChange })
  }
  showState(element, {}, renderGroups)
  restart()
  return { element, restart }
}

export function showSubscriptions ({ section, query, signal }) {
  const form = searchForm(signal, [
    textField('Receives the topic', 'topic', { type: 'search', value: query.topic, placeholder: 'plant/7/temperature' }),
    textField('Filter is within', 'filter', { value: query.filter, placeholder: 'plant/# or $share/NAME/#' }),
    textField('Client identifier', 'client_id', { value: query.client_id })
  ], () => list.restart())
  const list = (section === 'groups' ? createGroupList : createList)(() => readForm(form), signal)
  const tabRow = tabs('Subscriptions', [['All', 'subscriptions'], ['Shared groups', 'groups']]
    .map(([label, target]) => [label, linkTo(target), target === section]))
  // The search carries over to the other tab.
  tabRow.onclick = ({ target }) => { if (target.hash) target.hash = linkTo(target.hash.split(/[/?]/)[1], readForm(form)) }
  return [pageHeader('Subscriptions'), tabRow, card('', form, list.element)]
}
