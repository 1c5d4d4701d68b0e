// The nodes with their resources, and the placement of the shards on them.
import { get, path, post, remove } from '../lib/api.js'
import { describeNodeState } from '../lib/cluster.js'
import { confirmAction, openDialog } from '../lib/dialog.js'
import { h } from '../lib/dom.js'
import { checkbox, textField } from '../lib/form.js'
import { UNKNOWN, formatBytes, formatCount, formatDuration } from '../lib/format.js'
import { clusterPanel, livePanel } from '../lib/panel.js'
import { linkTo } from '../lib/route.js'
import { table } from '../lib/table.js'
import { actionButton, badge, card, facts, meter, missingNotice, muted, notice, pageHeader } from '../lib/widgets.js'

function renderState (node, overview, stale) {
  const { label, tone, reason } = describeNodeState(node, overview)
  if (stale) return badge('plain', UNKNOWN)
  return [badge(tone, label), reason && h('small', {}, reason)]
}

function renderCpu ({ cpu, cpus } = {}) {
  return meter('CPU', cpu, cpus, cpu === undefined ? UNKNOWN : `${cpu.toFixed(2)} / ${cpus}`)
}

function renderMemory ({ memory_bytes: used, memory_budget_bytes: budget } = {}) {
  const text = used !== undefined && budget > 0 ? `${formatBytes(used)} / ${formatBytes(budget)}` : formatBytes(used)
  return meter('Memory', Number(used), Number(budget), text)
}

function renderDisk ({ disk_free_bytes: free, disk_total_bytes: total } = {}) {
  return meter('Disk', total - free, Number(total), free === undefined ? UNKNOWN : `${formatBytes(free)} free`)
}

function renderClients ({ node, report }) {
  const count = report?.share?.connections
  return count === undefined ? UNKNOWN : h('a', { href: linkTo('clients', { node }) }, formatCount(count))
}

export function nodeTable (overview, stale, moreColumns = []) {
  const describePlace = ({ role, zone }) => [role === 'arbiter' && role, zone].filter(Boolean).join(', ')
  return table([
    { title: 'Node', cell: (node) => [h('strong', {}, node.node), h('small', {}, describePlace(node))] },
    { title: 'State', cell: (node) => renderState(node, overview, stale) },
    { title: 'Version', cell: (node) => node.version || UNKNOWN },
    { title: 'Uptime', cell: (node) => formatDuration(node.report?.uptime_s) },
    { title: 'CPU cores', cell: (node) => renderCpu(node.report) },
    { title: 'Memory', cell: (node) => renderMemory(node.report) },
    { title: 'Disk', cell: (node) => renderDisk(node.report) },
    { title: 'Clients', numeric: true, cell: renderClients },
    { title: 'Shards led', numeric: true, cell: (node) => formatCount(node.report?.led_shards.length) },
    { title: 'Replicas', numeric: true, cell: (node) => formatCount(node.replicas) },
    ...moreColumns
  ], overview.nodes)
}

function isLastServing (name, { nodes }) {
  const serving = nodes.filter(({ state, duty, role }) => state === 'up' && duty === 'full' && role !== 'arbiter')
  return serving.length === 1 && serving[0].node === name
}

function confirmForcedDrain (node) {
  return openDialog({
    title: 'Drain the last serving node?',
    content: [
      notice('bad', `No other node serves clients. Draining ${node} stops all clients and bridges until a node is resumed.`),
      checkbox('Force the drain', 'force', false)
    ],
    action: 'Drain',
    danger: true,
    submit ({ force }) {
      if (!force) throw new Error('Select "Force the drain" to go on.')
      return post(path`/cluster/members/${node}/drain`, { force: true })
    }
  })
}

function modeButton ({ node, duty, state }, cluster) {
  const [action, text] = duty === 'draining'
    ? ['Resume', `${node} accepts clients and leads shards again.`]
    : ['Drain', `${node} transfers its leadership and disconnects its clients within 30 seconds. It keeps its replicas.`]
  return actionButton(action, async () => {
    const run = () => post(path`/cluster/members/${node}/${action.toLowerCase()}`)
    const isDone = isLastServing(node, cluster.latest())
      ? await confirmForcedDrain(node)
      : await confirmAction({ title: `${action} this node?`, text, action, run })
    if (isDone) cluster.refresh()
  }, { class: 'small', disabled: state !== 'up' || duty === 'leaving' })
}

function renderReplica (shard, node, silent) {
  const replica = shard.copies.find((each) => each.node === node)
  if (!replica) return muted('–')
  if (silent.has(node)) return badge('bad', 'unavailable')
  if (shard.leader === node) return badge('accent', 'leader')
  if (replica.copying) return badge('warn', 'snapshot')
  return [muted(replica.votes ? 'follower' : 'learner'), replica.behind > 0 && muted(`, ${formatCount(replica.behind)} behind`)]
}

function shardBadge (shard) {
  if (shard.split === 'splitting') return [' ', badge('warn', shard.leader ? 'splitting' : 'splitting, no leader')]
  return !shard.leader && [' ', badge('bad', 'no leader')]
}

function renderShards ({ shards, target_shards: target }, overview) {
  const nodes = [...new Set(shards.flatMap((shard) => shard.copies.map((replica) => replica.node)))].sort()
  const silent = new Set(overview?.nodes.filter(({ state }) => ['down', 'unreachable'].includes(state)).map(({ node }) => node))
  const progress = target > shards.length && h('p', {}, `Splitting: ${shards.length} of ${target} shards.`)
  const count = (title, field) =>
    ({ title, numeric: true, cell: (shard) => formatCount(shard.leader ? shard[field] : undefined) })
  return h('div', { class: 'shards' }, progress, table([
    { title: 'Shard', cell: (shard) => [shard.shard, shardBadge(shard)] },
    ...nodes.map((node) => ({ title: node, cell: (shard) => renderReplica(shard, node, silent) })),
    count('Sessions', 'sessions'),
    count('Queued', 'queued'),
    count('Retained', 'retained')
  ], shards, { empty: 'No shards.' }))
}

function confirmRebalance () {
  return openDialog({
    title: 'Rebalance the clients?',
    content: [
      h('p', {}, 'The fullest nodes disconnect their surplus clients, which reconnect elsewhere. Their wills are published.'),
      textField('Disconnects per second', 'rate', { type: 'number', min: 1, max: 10000, value: 100, required: true })
    ],
    action: 'Rebalance',
    danger: true,
    submit: ({ rate }) => post('/cluster/rebalance', { rate: Number(rate) })
  })
}

function confirmRebalanceStop () {
  const run = () => remove('/cluster/rebalance')
  return confirmAction({ title: 'Stop the rebalance?', text: 'No more clients are disconnected.', action: 'Stop', run })
}

function renderRebalance ({ id, state, message, disconnected, surplus, missing }, refresh) {
  const [label, confirm] = state === 'running' ? ['Stop', confirmRebalanceStop] : ['Rebalance', confirmRebalance]
  return [
    missingNotice(missing),
    id > 0
      ? facts([
        ['Last rebalance', [badge(state === 'stopped' ? 'warn' : 'accent', state), ' ', message]],
        ['Disconnected', formatCount(disconnected)],
        ['Surplus', formatCount(surplus)]
      ])
      : muted('In a cluster, a rebalance gives restarted and added nodes their share of the clients.'),
    h('div', {}, actionButton(label, async () => { if (await confirm()) refresh() }))
  ]
}

export function showNodes (context) {
  const { cluster, signal } = context
  let latest
  const nodes = clusterPanel(context, (overview, stale) => {
    latest = overview
    return nodeTable(overview, stale, overview.nodes.length > 1 ? [{ cell: (node) => modeButton(node, cluster) }] : [])
  })
  const shards = livePanel({
    signal,
    intervalMs: 3000,
    load: (attempt) => get('/cluster/shards', {}, attempt),
    render: (page) => renderShards(page, latest)
  })
  const rebalance = livePanel({
    signal,
    intervalMs: 2000,
    load: (attempt) => get('/cluster/rebalance', {}, attempt),
    render: (run) => renderRebalance(run, () => rebalance.refresh())
  })
  return [pageHeader('Nodes'), card('', nodes), card('Client balance', rebalance.element),
    card('Shard placement', shards.element)]
}
