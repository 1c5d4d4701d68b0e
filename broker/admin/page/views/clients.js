// Searches and sorts the connected clients and the offline sessions.
import { get, isConfined } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { readForm, searchForm, selectField, textField } from '../lib/form.js'
import { UNKNOWN, formatCount, pluralize } from '../lib/format.js'
import { pagedPanel } from '../lib/panel.js'
import { table } from '../lib/table.js'
import { badge, card, clientLink, missingNotice, muted, name, pageHeader, parseBridgeName } from '../lib/widgets.js'

const PAGE_ROWS = 50

// A bridge's session is connected while a node runs the bridge, whatever the state of its link.
const ofClient = (cell, ofBridge = () => muted('–')) => (row) => parseBridgeName(row.client_id) ? ofBridge() : cell(row)
const renderState = (row) => row.connected ? badge('good', 'connected') : badge('plain', 'offline')

const COLUMNS = [
  { title: 'Client', sort: 'client_id', cell: (row) => clientLink(row.client_id) },
  { title: 'State', cell: ofClient(renderState, () => badge('accent', 'bridge queue')) },
  { title: 'Session', cell: (row) => row.durable ? 'durable' : 'ephemeral' },
  { title: 'User', cell: ofClient((row) => row.user_name ? name(row.user_name, 40) : muted('anonymous')) },
  { title: 'Node', cell: (row) => row.connected ? row.node || UNKNOWN : muted('–') },
  { title: 'Address', cell: ofClient((row) => row.connected ? row.address || UNKNOWN : muted('–')) },
  { title: 'Subscriptions', numeric: true, cell: (row) => formatCount(row.subscriptions) },
  { title: 'Queued', numeric: true, sort: 'queued', cell: (row) => formatCount(row.queued) },
  {
    title: 'Dropped',
    numeric: true,
    sort: 'dropped',
    cell: (row) => row.dropped > 0 ? h('strong', { class: 'bad' }, formatCount(row.dropped)) : formatCount(row.dropped)
  }
]

export function showClients ({ query, cluster, signal }) {
  const form = searchForm(signal, [
    textField('Identifier starts with', 'prefix', { type: 'search', value: query.prefix }),
    textField('User', 'user', { value: query.user }),
    textField('Address or network', 'address', { value: query.address, placeholder: '10.0.0.0/8' }),
    !isConfined() && selectField('Node', 'node', [['', 'Any'], ...query.node ? [[query.node, query.node]] : []], query.node),
    selectField('State', 'state', [['', 'Any'], ['connected', 'Connected'], ['offline', 'Offline']], query.state),
    selectField('Session', 'kind', [['', 'Any'], ['durable', 'Durable'], ['ephemeral', 'Ephemeral']], query.kind),
    selectField('Sort by', 'sort', [['', 'Identifier'], ['queued', 'Most queued'], ['dropped', 'Most dropped']], query.sort)
  ], search)
  let parameters = readForm(form)

  function search () {
    parameters = readForm(form)
    list.restart()
  }

  function onSort (sort) {
    form.elements.sort.value = sort === 'client_id' ? '' : sort
    form.requestSubmit()
  }

  cluster.subscribe(signal, ({ data }) => {
    const select = form.elements.node
    for (const { node } of data?.nodes ?? []) {
      if (![...select.options].some((option) => option.value === node)) select.append(h('option', { value: node }, node))
    }
  })

  const list = pagedPanel({
    signal,
    load: (cursor, attempt) => get('/search/clients', { ...parameters, any_tenant: true, cursor, limit: PAGE_ROWS }, attempt),
    render: (page) => [
      missingNotice(page.missing),
      page.clients.length > 0 &&
        h('p', { class: 'muted' }, `${page.missing.length > 0 ? 'At least ' : ''}${pluralize(page.matched, 'client')}`),
      table(COLUMNS, page.clients, {
        empty: page.missing.length > 0 ? 'No client matches on the nodes that responded.' : 'No client matches.',
        sorting: { by: parameters.sort || 'client_id', onSort }
      })
    ]
  })
  return [pageHeader('Clients and sessions'), card('', form, list.element)]
}
