// The status page. Everything that it shows comes from the admin API below /api/v1 and goes into the
// page as text, never as markup.
'use strict'

const POLL_MS = 2000
const TRACE_POLL_MS = 500
const EVENTS_SHOWN = 200
const TOKEN = 'ternmq-token'

const $ = (id) => document.getElementById(id)

// ---- The admin API ----------------------------------------------------------------------------

class Refused extends Error {
  constructor (status, message) {
    super(message)
    this.status = status
  }
}

async function ask (verb, path, body) {
  const headers = {}
  const token = sessionStorage.getItem(TOKEN)
  if (token) headers.Authorization = `Bearer ${token}`
  if (body) headers['Content-Type'] = 'application/json'
  const answer = await fetch(`/api/v1${path}`, { method: verb, headers, body: body && JSON.stringify(body) })
  const json = await answer.json().catch(() => ({}))
  if (answer.ok) return json
  if (answer.status === 401) showLogin()
  throw new Refused(answer.status, json.message || `the node returned HTTP status ${answer.status}`)
}

function showLogin () {
  const refused = sessionStorage.getItem(TOKEN) !== null
  sessionStorage.removeItem(TOKEN)
  $('main').hidden = true
  $('logout').hidden = true
  if (!$('login').hidden) return
  $('login').hidden = false
  $('state').textContent = refused ? 'the token is not valid' : 'log in'
  $('token').focus()
}

// ---- Tables -----------------------------------------------------------------------------------

function element (name, text, type) {
  const made = document.createElement(name)
  made.textContent = text
  if (type) made.className = type
  return made
}

// A column is [title, function of a row that gives text or [text, class], class].
function head (table, columns) {
  const row = document.createElement('tr')
  for (const [title, , type] of columns) row.append(element('th', title, type))
  table.tHead.replaceChildren(row)
}

function rowOf (columns, value) {
  const row = document.createElement('tr')
  for (const [title, show, type] of columns) {
    const shown = show(value)
    const [text, own] = Array.isArray(shown) ? shown : [shown]
    const cell = element('td', text, [type, own].filter(Boolean).join(' '))
    cell.dataset.title = title
    row.append(cell)
  }
  return row
}

function fill (table, columns, rows) {
  head(table, columns)
  table.tBodies[0].replaceChildren(...rows.map((row) => rowOf(columns, row)))
}

const number = (value) => Math.round(value).toLocaleString('en')
const rate = (value) => value === undefined ? '–' : `${number(value)}/s`

// ---- Nodes ------------------------------------------------------------------------------------

const COUNTED = ['received', 'sent', 'dropped']
let before = new Map() // by node: its counts at the last look, and when that was

// Events a second since the last look; nothing after the first, or when the node was started again.
function addRates (nodes, now) {
  const seen = new Map()
  for (const node of nodes) {
    node.dropped = node.drops.reduce((sum, drop) => sum + Number(drop.count), 0)
    const last = before.get(node.node)
    node.rates = {}
    for (const name of COUNTED) {
      const more = last ? Number(node[name]) - last[name] : -1
      if (more >= 0) node.rates[name] = more * 1000 / (now - last.now)
    }
    seen.set(node.node, { now, ...Object.fromEntries(COUNTED.map((name) => [name, Number(node[name])])) })
  }
  before = seen
}

function stateOf (node) {
  if (node.missing) return [node.missing, 'bad']
  if (node.state !== 'up') return [node.state, 'bad']
  return node.not_ready ? [node.not_ready, 'bad'] : ['ready', 'good']
}

const NODES = [
  ['Node', (node) => node.node],
  ['State', stateOf],
  ['Store', (node) => node.leads ? 'leader' : 'follower'],
  ['Lease', (node) => node.lease_ms === undefined ? 'not needed' : `${(node.lease_ms / 1000).toFixed(1)} s`, 'number'],
  ['Apply lag', (node) => number(node.unapplied), 'number'],
  ['Clients', (node) => number(node.connections), 'number'],
  ['In', (node) => rate(node.rates.received), 'number'],
  ['Out', (node) => rate(node.rates.sent), 'number'],
  ['Dropped', (node) => rate(node.rates.dropped), 'number']
]
// Of a node that does not answer nothing else is known.
const KNOWN = NODES.map(([title, show, type], index) =>
  [title, (node) => index < 2 || (node.state === 'up' && !node.missing) ? show(node) : ['–', 'unknown'], type])

const DROPS = [
  ['Reason', (drop) => drop.reason.replaceAll('_', ' ')],
  ['Messages', (drop) => number(drop.count), 'number']
]

function showTotals (nodes) {
  const sum = (read) => nodes.reduce((total, node) => total + (read(node) || 0), 0)
  const led = nodes.some((node) => node.leads)
  const stored = (name) => led ? number(sum((node) => node.leads && Number(node[name]))) : '–'
  const totals = [
    ['Clients', number(sum((node) => node.connections))],
    ['Messages in', rate(sum((node) => node.rates.received))],
    ['Messages out', rate(sum((node) => node.rates.sent))],
    ['Dropped', rate(sum((node) => node.rates.dropped))],
    ['Durable sessions', stored('sessions')],
    ['Queued', stored('queued')],
    ['Retained', stored('retained')]
  ]
  $('totals').replaceChildren(...totals.map(([name, value]) => {
    const total = document.createElement('div')
    total.append(element('dt', name), element('dd', value))
    return total
  }))
}

function showDrops (nodes) {
  const reasons = new Map()
  for (const drop of nodes.flatMap((node) => node.drops)) {
    reasons.set(drop.reason, (reasons.get(drop.reason) || 0) + Number(drop.count))
  }
  const rows = [...reasons].map(([reason, count]) => ({ reason, count })).sort((a, b) => b.count - a.count)
  fill($('drops'), DROPS, rows)
  $('drops').hidden = rows.length === 0
  $('no-drops').hidden = rows.length > 0
}

async function look () {
  try {
    const status = await ask('GET', '/cluster/status')
    addRates(status.nodes, performance.now())
    const silent = status.missing.map((node) =>
      ({ node: node.node, state: 'up', missing: node.reason, drops: [], rates: {} }))
    const nodes = [...status.nodes, ...silent].sort((a, b) => a.node < b.node ? -1 : 1)
    showTotals(nodes)
    fill($('nodes'), KNOWN, nodes)
    showDrops(nodes)
    $('login').hidden = true
    $('main').hidden = false
    $('logout').hidden = !sessionStorage.getItem(TOKEN)
    const ready = nodes.filter((node) => stateOf(node)[0] === 'ready').length
    $('state').textContent = `${ready} of ${nodes.length} nodes ready`
    tell('quorum-problem', status.quorum_problem || '')
  } catch (problem) {
    if (problem.status !== 401) $('state').textContent = problem.message
  }
}

async function goOnLooking () {
  if (!document.hidden && $('login').hidden) await look()
  setTimeout(goOnLooking, POLL_MS)
}

// ---- One client -------------------------------------------------------------------------------

function tell (id, text) {
  $(id).textContent = text
  $(id).hidden = text === ''
}

// What the API has under `path`; nothing, where there is none.
async function find (path) {
  try {
    return await ask('GET', path)
  } catch (problem) {
    if (problem.status === 404) return undefined
    throw problem
  }
}

function factsOf (client, session, filters) {
  const facts = []
  const add = (name, value) => { if (value !== undefined && value !== '') facts.push([name, String(value)]) }
  add('Connected', client ? `to ${client.node}, since ${new Date(client.connected_at).toLocaleString()}` : 'no')
  if (client) {
    add('Address', `${client.address} (${client.listener}, MQTT ${client.protocol})`)
    add('User', client.user_name)
    add('Last activity', `${client.idle_s} s ago`)
    add('In flight', client.inflight)
  }
  if (session) {
    add('Session expires', session.expires_in_s === undefined ? undefined : `in ${session.expires_in_s} s`)
    add('Will topic', session.will_topic)
  }
  add('Queued', session ? session.queued : client.queued)
  add('Subscriptions', filters.map((row) => `${row.filter} (QoS ${row.qos})`).join('\n') || 'none')
  return facts
}

async function showClient (name) {
  tell('search-problem', '')
  $('found').replaceChildren()
  const path = encodeURIComponent(name)
  const [client, session] = await Promise.all([find(`/clients/${path}`), find(`/sessions/${path}`)])
  if (!client && !session) {
    return tell('search-problem', `${name} is not connected and has no session`)
  }
  const list = await find(`/subscriptions?limit=20&client_id=${path}`)
  const table = document.createElement('table')
  const body = table.createTBody()
  for (const [title, value] of factsOf(client, session, list ? list.subscriptions : [])) {
    const row = body.insertRow()
    row.append(element('th', title), element('td', value, 'lines'))
  }
  $('found').append(table)
}

// ---- A trace ----------------------------------------------------------------------------------

let trace // trace_id of the one that is followed

const EVENTS = [
  ['Time', (event) => event.time.slice(11, 23)],
  ['Node', (event) => event.node],
  ['Step', (event) => [event.step.toLowerCase(), event.step === 'DROPPED' ? 'bad' : '']],
  ['Client', (event) => event.client_id],
  ['Topic', (event) => event.topic],
  ['Details', (event) => [event.reason.replaceAll('_', ' '), `QoS ${event.qos}`, `${event.payload_bytes} bytes`]
    .filter(Boolean).join(', ')]
]

async function endTrace () {
  const ended = trace
  trace = undefined
  $('trace-button').textContent = 'Follow'
  if (ended) await ask('DELETE', `/traces/${ended}`)
}

async function follow (kind, what) {
  tell('trace-problem', '')
  const begun = await ask('POST', '/traces', { [kind]: what, duration_s: 600 })
  const followed = trace = begun.trace_id
  $('trace-button').textContent = 'Stop'
  tell('trace-problem', begun.missing.map((node) => `${node.node}: ${node.reason}`).join('; '))
  fill($('events'), EVENTS, [])
  $('events').hidden = false
  const body = $('events').tBodies[0]
  let cursor = ''
  while (trace === followed) {
    const seen = await ask('GET', `/traces/${followed}?cursor=${cursor}`)
    cursor = seen.next
    // The newest stand on top.
    for (const event of seen.events) body.prepend(rowOf(EVENTS, event))
    while (body.rows.length > EVENTS_SHOWN) body.deleteRow(-1)
    if (seen.ended) return endTrace()
    await new Promise((resolve) => setTimeout(resolve, TRACE_POLL_MS))
  }
}

// ---- What people do ---------------------------------------------------------------------------

function onSubmit (form, act, problemAt) {
  $(form).addEventListener('submit', async (event) => {
    event.preventDefault()
    try {
      await act()
    } catch (problem) {
      tell(problemAt, problem.message)
    }
  })
}

onSubmit('login', async () => {
  sessionStorage.setItem(TOKEN, $('token').value.trim())
  $('token').value = ''
  $('login').hidden = true
  await look()
}, 'state')
onSubmit('search', () => showClient($('client').value), 'search-problem')
onSubmit('trace', async () => {
  try {
    await (trace ? endTrace() : follow($('kind').value, $('what').value))
  } catch (problem) {
    trace = undefined
    $('trace-button').textContent = 'Follow'
    throw problem
  }
}, 'trace-problem')
$('logout').addEventListener('click', () => {
  sessionStorage.removeItem(TOKEN)
  showLogin()
})

goOnLooking()
