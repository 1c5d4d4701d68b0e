// The users, rules and bans that a node has read from its files. They cannot be changed here.
import { get } from '../lib/api.js'
import { h } from '../lib/dom.js'
import { selectField } from '../lib/form.js'
import { card, muted, name, pageHeader } from '../lib/widgets.js'
import { accessLabel, accessTabs } from './access.js'
import { prefixList } from './prefix-list.js'

const LISTS = {
  users: {
    tab: 'Password files',
    label: 'Name starts with',
    empty: 'This node has no users from files.',
    columns: [
      { title: 'User', cell: (user) => name(user.name) },
      { title: 'Login', cell: (user) => user.kind },
      { title: 'File', cell: (user) => name(user.file) }
    ]
  },
  rules: {
    tab: 'ACL file',
    label: 'User starts with',
    empty: 'This node has no rules from an ACL file.',
    columns: [
      {
        title: 'Applies to',
        cell: (rule) => rule.scope === 'user' ? name(rule.user) : muted(rule.scope === 'pattern' ? 'everybody' : rule.scope)
      },
      { title: 'Access', cell: (rule) => accessLabel(rule.access) },
      { title: 'Topic filter', cell: (rule) => name(rule.filter, 200) },
      { title: 'File', cell: (rule) => name(rule.file) }
    ]
  },
  bans: {
    tab: 'Ban file',
    label: 'Value starts with',
    empty: 'This node has no bans from a file.',
    columns: [{ title: 'Value', cell: (ban) => name(ban.value) }, { title: 'Kind', cell: (ban) => ban.kind }]
  }
}

export function showFiles (context) {
  const { query, cluster, signal } = context
  const field = Object.hasOwn(LISTS, query.list) ? query.list : 'users'
  const overview = cluster.latest()
  const nodes = overview?.nodes.map(({ node }) => [node, node]) ?? [['', 'This node']]
  const list = prefixList({ query, signal }, {
    ...LISTS[field],
    field,
    moreFields: [selectField('Node', 'node', nodes, query.node ?? overview?.node),
      h('input', { type: 'hidden', name: 'list', value: field })],
    load: (parameters, attempt) => get(`/files/${field}`, { ...parameters, list: undefined }, attempt)
  })
  return [
    pageHeader('Users and rules'),
    accessTabs(LISTS[field].tab),
    card('', list.elements),
    h('p', { class: 'muted' }, 'Each node reads its own files. To change one, edit it and run ',
      h('code', {}, 'ternctl config reload'), '.')
  ]
}
