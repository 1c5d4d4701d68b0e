// Starts the console: logs in, watches the cluster, and shows the view that the URL names.
import { canWrite, getTenant, getUser, hasToken, isConfined, selectTenant, session, setToken } from './lib/api.js'
import { watchCluster } from './lib/cluster.js'
import { h } from './lib/dom.js'
import { canOpen, linkTo, parseRoute, takesTenant } from './lib/route.js'
import { escapeName, escapeText } from './lib/text.js'
import { setUpThemeButton } from './lib/theme.js'
import { notice, pageHeader } from './lib/widgets.js'
import { showBans } from './views/bans.js'
import { showBridge, showBridges } from './views/bridges.js'
import { showClient } from './views/client.js'
import { showClients } from './views/clients.js'
import { showExplain } from './views/explain.js'
import { showFiles } from './views/files.js'
import { showHealth } from './views/health.js'
import { showHooks } from './views/hooks.js'
import { showNodes } from './views/nodes.js'
import { showOverview } from './views/overview.js'
import { showPublish } from './views/publish.js'
import { showRoles } from './views/roles.js'
import { showSink, showSinks } from './views/sinks.js'
import { showQueue, showStream, showStreams } from './views/streams.js'
import { showSubscriptions } from './views/subscriptions.js'
import { showTenantSelector } from './views/tenant-selector.js'
import { showTenant, showTenants } from './views/tenants.js'
import { showTopics } from './views/topics.js'
import { showTrace } from './views/trace.js'
import { showUsers } from './views/users.js'

// By section: the view of #/SECTION, and that of #/SECTION/NAME.
const VIEWS = new Map([
  ['overview', [showOverview]],
  ['nodes', [showNodes]],
  ['tenants', [showTenants, showTenant]],
  ['clients', [showClients, showClient]],
  ['subscriptions', [showSubscriptions]],
  ['groups', [showSubscriptions]],
  ['topics', [showTopics]],
  ['streams', [showStreams, showStream]],
  ['queues', [showStreams, showQueue]],
  ['sinks', [showSinks, showSink]],
  ['publish', [showPublish]],
  ['explain', [showExplain]],
  ['trace', [showTrace]],
  ['bridges', [showBridges, showBridge]],
  ['hooks', [showHooks]],
  ['users', [showUsers]],
  ['roles', [showRoles]],
  ['files', [showFiles]],
  ['bans', [showBans]]
])

const byId = (id) => document.getElementById(id)
const main = document.querySelector('main')
const menu = [...document.querySelectorAll('header nav a')].map((link) => [link, link.hash.slice(2)])

let login = new AbortController() // ends at logout
let view = new AbortController() // ends when the view is left
let cluster
let chosenTenant = '' // outlasts the sections for the whole cluster

function showNotFound () {
  return [pageHeader('Page not found'),
    notice('warn', 'The console has no such page. ', h('a', { href: '#/' }, 'Open the overview'))]
}

function showConfined () {
  return [pageHeader('No access'),
    notice('warn', 'Your token is confined to the tenant ', h('a', { href: '#/' }, getTenant()), '.')]
}

function findView (route, tenant) {
  if (!canOpen(route.section) || (tenant && tenant !== getTenant())) return showConfined
  return VIEWS.get(route.section)?.[route.name === undefined ? 0 : 1] ?? showNotFound
}

function showView () {
  view.abort()
  view = new AbortController()
  const route = parseRoute(location.hash)
  const tenant = route.section === 'tenants' ? route.name : takesTenant(route.section) && route.query.tenant
  selectTenant(tenant || '')
  if (tenant || takesTenant(route.section)) chosenTenant = getTenant()
  showTenantSelector(route.section, view.signal)
  main.replaceChildren(...findView(route, tenant)({ ...route, cluster, signal: view.signal }).filter(Boolean))
  document.title = `${main.querySelector('h1').textContent} · TernMQ`
  for (const [link, section] of menu) {
    link.hidden = !canOpen(section)
    link.href = linkTo(section, takesTenant(section) ? { tenant: getTenant() || chosenTenant } : {}) ?? '#/'
    const current = [section, ...link.dataset.also?.split(' ') ?? []].includes(route.section)
    link.ariaCurrent = current ? 'page' : null
  }
}

function closeDialogs () {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close()
}

// Only a page load lets a login proxy show its own login, so `viaProxy` offers that instead of the token field.
function showLogin (error = '', viaProxy = false) {
  login.abort()
  view.abort()
  setToken('')
  chosenTenant = ''
  closeDialogs()
  main.replaceChildren()
  document.title = 'TernMQ'
  byId('console').hidden = true
  byId('login').hidden = false
  byId('login-error').textContent = escapeText(error)
  byId('login-error').hidden = !error
  for (const element of [byId('token').closest('label'), byId('submit-token')]) element.hidden = viaProxy
  byId('reload').hidden = !viaProxy
  byId(viaProxy ? 'reload' : 'token').focus()
}

function handleRejection ({ detail }) {
  if (login.signal.aborted) return // an earlier request has already reported it
  if (hasToken()) showLogin(detail || 'The token is not valid.')
  else if (getUser()) showLogin(`Your session has ended${detail ? ` (${detail})` : ''}.`, true)
  else showLogin(detail, Boolean(detail))
}

function showUser () {
  byId('user').hidden = !getUser()
  byId('user').textContent = `${escapeName(getUser())} (${canWrite() ? 'write' : 'read'})`
}

function start () {
  login.abort()
  login = new AbortController()
  cluster = watchCluster(login.signal)
  let shownFor
  cluster.subscribe(login.signal, (state) => {
    if (!state.data && !state.error) return
    showHealth(state)
    showUser()
    const access = `${canWrite()} ${isConfined() ? getTenant() : ''}`
    if (shownFor === access) return
    shownFor = access
    byId('login').hidden = true
    byId('console').hidden = false
    byId('logout').hidden = !hasToken()
    showView()
  })
}

session.addEventListener('unauthenticated', handleRejection)
byId('reload').addEventListener('click', () => location.reload())
byId('logout').addEventListener('click', () => showLogin())
byId('skip').addEventListener('click', () => main.focus())
byId('login').addEventListener('submit', (event) => {
  event.preventDefault()
  const token = byId('token').value.trim()
  byId('token').value = ''
  // fetch() refuses other characters in a header.
  if (!/^[!-~]+$/.test(token)) return showLogin('The token is not valid.')
  setToken(token)
  start()
})
window.addEventListener('hashchange', () => {
  if (byId('console').hidden) return
  closeDialogs()
  showView()
  window.scrollTo(0, 0)
  main.focus({ preventScroll: true })
})
window.addEventListener('keydown', (event) => {
  const search = main.querySelector('input[type=search]')
  if (event.key !== '/' || !search || event.target.closest('input, textarea, select, dialog')) return
  event.preventDefault()
  search.select()
  search.focus()
})

setUpThemeButton(byId('theme'))
start()
