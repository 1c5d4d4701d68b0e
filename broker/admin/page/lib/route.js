// Deep links: #/SECTION[/NAME][?QUERY].
import { queryString } from './api.js'

export function parseRoute (hash) {
  const [, section, name, query] = /^#?\/?([^/?]*)(?:\/([^?]+)?)?(?:\?(.*))?$/s.exec(hash)
  try {
    return {
      section: section || 'overview',
      name: name && decodeURIComponent(name),
      // A plus sign is a wildcard here, not a space.
      query: Object.fromEntries(new URLSearchParams(query?.replaceAll('+', '%2B')))
    }
  } catch (error) {
    return { section: undefined, query: {} }
  }
}

export const linkTo = (section, query = {}) => `#/${section}${queryString(query)}`
export const linkToItem = (section, name, query) => linkTo(`${section}/${encodeURIComponent(name)}`, query)

// Records a view's state in the URL, without a new history entry and without restarting the view.
export function saveQuery (query) {
  history.replaceState(null, '', location.hash.replace(/\?.*/s, '').padEnd(1, '#') + queryString(query))
}
