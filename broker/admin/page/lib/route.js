// Deep links: #/SECTION[/NAME][?QUERY].
import { getTenant, isConfined, queryString } from './api.js'

const CONFINED_SECTIONS = ['clients', 'subscriptions', 'groups', 'topics', 'streams', 'queues', 'publish', 'trace']

// Whether the section shows only the tenant that its query names.
export const takesTenant = (section) => [...CONFINED_SECTIONS, 'sinks', 'explain', 'users'].includes(section)
export const canOpen = (section) => !isConfined() || [...CONFINED_SECTIONS, 'tenants'].includes(section)

const formatQuery = (section, query) => queryString(takesTenant(section) ? { tenant: getTenant(), ...query } : query)

export function parseRoute (hash) {
  const [, section, name, query] = /^#?\/?([^/?]*)(?:\/([^?]+)?)?(?:\?(.*))?$/s.exec(hash)
  try {
    return {
      section: section || (isConfined() ? 'tenants' : 'overview'),
      name: name && decodeURIComponent(name),
      // A plus sign is a wildcard here, not a space.
      query: Object.fromEntries(new URLSearchParams(query?.replaceAll('+', '%2B')))
    }
  } catch (error) {
    return { section: undefined, query: {} }
  }
}

// Stays within the selected tenant. Undefined if the token cannot open the section.
export function linkTo (target, query = {}) {
  const [section] = target.split('/')
  return canOpen(section) ? `#/${target}${formatQuery(section, query)}` : undefined
}

export const linkToItem = (section, name, query) => linkTo(`${section}/${encodeURIComponent(name)}`, query)

// Records a view's state in the URL, without a new history entry and without restarting the view.
export function saveQuery (query) {
  const { section } = parseRoute(location.hash)
  history.replaceState(null, '', location.hash.replace(/\?.*/s, '').padEnd(1, '#') + formatQuery(section, query))
}
