// What the nodes remember of a client: how its last connection ended, its last refusal, and its dropped messages.
import { h } from '../lib/dom.js'
import { formatCount, formatDateTime, formatReason } from '../lib/format.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { muted, name, reasonText } from '../lib/widgets.js'

// The history keeps 200 bytes of a topic, and cuts between characters.
const mayBeTruncated = (topic) => new TextEncoder().encode(topic).length > 196

function renderEnd (end) {
  if (!end) return muted('none on record')
  const circumstances = [
    formatDateTime(end.time),
    end.node && `on ${end.node}`,
    end.address && `from ${end.address}`,
    end.user_name && ['as ', name(end.user_name, 40)],
    end.reason_code && end.reason_code !== 'success' && `reason code: ${end.reason_code}`,
    end.setting && `setting: ${end.setting}`
  ]
  return [reasonText(end.detail), h('small', {}, circumstances.filter(Boolean).map((part, index) => [index > 0 && ' · ', part]))]
}

// `report` is a ClientReport of the API.
export const listLastEnds = (report) =>
  [['Last disconnect', renderEnd(report.last_disconnect)], ['Last refusal', renderEnd(report.last_refusal)]]

export function renderDrops ({ client_id: id, drops }) {
  const explainLink = ({ topic, direction }) => mayBeTruncated(topic)
    ? name(topic)
    : h('a', { href: linkTo('explain', { topic, [direction === 'to_client' ? 'to' : 'from']: id }) }, name(topic))
  return table([
    { title: 'Topic', cell: (drop) => drop.topic ? explainLink(drop) : muted('not recorded') },
    { title: 'Direction', cell: (drop) => formatReason(drop.direction) },
    { title: 'Reason', cell: (drop) => formatReason(drop.reason) },
    { title: 'Messages', numeric: true, cell: (drop) => formatCount(drop.count) },
    { title: 'Latest', numeric: true, wide: true, cell: (drop) => formatDateTime(drop.time) }
  ], drops)
}
