// The admin API client, with the token, its role and the tenant.

const TOKEN_KEY = 'ternmq-token'
const TIMEOUT_MS = 15000
const BUSY_RETRIES = 4
// The calls that act within the selected tenant.
const TENANT_CALLS =
  /^\/(clients|explain|export|feeds|publish|queues|retained|search|sessions|sinks|streams|subscriptions|traces|users)\b/

let role = 'read'
let user = '' // of a JWT
let tokenTenant = ''
let selectedTenant = ''

// Emits 'unauthenticated' when the node or a login proxy asks for a login or rejects it. Its `detail` is the node's reason
// for rejecting a JWT, or else empty.
export const session = new EventTarget()

export class ApiError extends Error {
  // `status` is 0 if the node did not respond.
  constructor (status, message) {
    super(message)
    this.status = status
  }
}

export const canWrite = () => role === 'write'
export const getUser = () => user
export const isConfined = () => tokenTenant !== ''
export const getTenant = () => tokenTenant || selectedTenant
export const selectTenant = (tenant) => { selectedTenant = tenant }
export const hasToken = () => sessionStorage.getItem(TOKEN_KEY) !== null

export function setToken (token) {
  role = 'read'
  user = ''
  tokenTenant = ''
  if (token) sessionStorage.setItem(TOKEN_KEY, token)
  else sessionStorage.removeItem(TOKEN_KEY)
}

// Template tag for a path with a name: path`/clients/${id}`. Browsers and proxies rewrite slashes and dots in a
// path, even percent-encoded ones, so a name that is not plain goes into the query.
export function path (literals, ...values) {
  const isPlain = (value) => /^[\w-]+$/.test(value)
  const segments = values.map((value) => isPlain(value) ? value : '-')
  return String.raw(literals, ...segments) + queryString({ id: values.find((value) => !isPlain(value)) })
}

// Leaves out empty parameters.
export function queryString (parameters) {
  const pairs = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '')
  return pairs.map(([name, value], index) => `${index ? '&' : '?'}${name}=${encodeURIComponent(value)}`).join('')
}

const addQuery = (url, parameters) => url + queryString(parameters).replace('?', url.includes('?') ? '&' : '?')

async function fetchJson (method, url, body, signal) {
  // These make login proxies respond with 401 instead of their login page.
  const headers = { Accept: 'application/json', 'X-Requested-With': 'XMLHttpRequest' }
  if (hasToken()) headers.Authorization = `Bearer ${sessionStorage.getItem(TOKEN_KEY)}`
  if (body) headers['Content-Type'] = 'application/json'
  try {
    // Relative, so that the console also works below a path prefix of a reverse proxy.
    const response = await fetch(`api/v1${url}`, {
      method,
      headers,
      body: body && JSON.stringify(body),
      redirect: 'manual', // the node never redirects, but a login proxy may
      keepalive: method === 'DELETE', // completes even while the page closes
      signal: AbortSignal.any([AbortSignal.timeout(TIMEOUT_MS), ...signal ? [signal] : []])
    })
    if (response.headers.has('TernMQ-Role')) tokenTenant = response.headers.get('TernMQ-Tenant') ?? ''
    return { response, json: await (response.ok && method !== 'HEAD' ? response.json() : response.json().catch(() => ({}))) }
  } catch (error) {
    signal?.throwIfAborted()
    throw new ApiError(0, `the node did not respond${method === 'GET' ? '' : '; the request may still have taken effect'}`)
  }
}

// Learns whether the token is confined, with a request that every valid token may make. False if that failed.
export const probeToken = async (signal) => (await fetchJson('HEAD', '/openapi.json', undefined, signal)).response.ok

async function request (method, url, body, signal) {
  if (TENANT_CALLS.test(url)) url = addQuery(url, { tenant: getTenant() })
  for (let attempt = 0; ; attempt++) {
    const { response, json } = await fetchJson(method, url, body, signal)
    if (response.ok) {
      role = response.headers.get('TernMQ-Role') ?? role
      user = decodeURIComponent(response.headers.get('TernMQ-User') ?? '')
      return json
    }
    // A call that was refused for this reason has not run.
    if (json.message?.startsWith('too many concurrent calls') && attempt < BUSY_RETRIES) {
      await new Promise((resolve) => setTimeout(resolve, 100 * 2 ** attempt))
      continue
    }
    const detail = /^(invalid JWT|no admin role):/.test(json.message) ? json.message : ''
    if (detail || response.status === 401 || response.type === 'opaqueredirect') {
      session.dispatchEvent(new CustomEvent('unauthenticated', { detail }))
    }
    throw new ApiError(response.status, json.message ?? `the node returned HTTP status ${response.status}`)
  }
}

export const get = (url, parameters, signal) => request('GET', addQuery(url, parameters), undefined, signal)
export const post = (url, body = {}) => request('POST', url, body)
export const remove = (url) => request('DELETE', url)

// Like get(), but undefined if there is no such object.
export async function find (url, signal) {
  try {
    return await get(url, {}, signal)
  } catch (error) {
    if (error.status === 404) return undefined
    throw error
  }
}

// Follows the pages of a list until it has `max` rows of `field`. `more`: the list may go on.
export async function getRows (url, parameters, field, max, signal) {
  const list = { rows: [], missing: [], more: true }
  let cursor = ''
  while (list.more && list.rows.length < max) {
    const page = await get(url, { ...parameters, cursor, limit: Math.min(1000, max - list.rows.length) }, signal)
    list.rows.push(...page[field])
    list.missing.push(...page.missing ?? [])
    cursor = page.next
    list.more = cursor !== ''
  }
  return list
}
