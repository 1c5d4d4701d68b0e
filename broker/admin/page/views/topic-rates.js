// The message rates of the filters in admin.topic_metrics, summed over the cluster.
import { get } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { formatBytes, formatCount, formatRate } from '../lib/format.js'
import { livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { card, missingNotice, name } from '../lib/widgets.js'

const renderFilter = ({ filter, undeclared_on: nodes }) => [
  h('a', { href: linkTo('topics', { filter }) }, name(filter)),
  nodes.length > 0 && h('small', {}, `Not declared on ${nodes.join(', ')}, whose messages are not counted`)
]

const render = (page) => [
  missingNotice(page.missing),
  table([
    { title: 'Filter', cell: renderFilter },
    { title: 'Message rate', numeric: true, cell: (row) => formatRate(row.messages_per_s) },
    { title: 'Payload rate', numeric: true, cell: (row) => `${formatBytes(row.payload_bytes_per_s)}/s` },
    { title: 'Messages', numeric: true, cell: (row) => formatCount(row.messages) },
    { title: 'Payload', numeric: true, cell: (row) => formatBytes(row.payload_bytes) }
  ], page.filters, {
    empty: ['No filters are declared. List them under ', h('code', {}, 'admin.topic_metrics'),
      ' in the configuration of every node, and reload it.']
  })
]

export function topicRatesCard (signal) {
  const load = (attempt) => get('/topic-metrics', {}, attempt)
  return card('Message rates', h('div', { id: 'topic-rates' }, livePanel({ signal, load, render }).element))
}
