// What the views of users, roles and files share: their tabs, and access rules.
import { h } from '../lib/dom.js'
import { textArea } from '../lib/form.js'
import { linkTo } from '../lib/route.js'
import { muted, name, tabs } from '../lib/widgets.js'

const RULES_SHOWN = 8
const TABS = [
  ['Users', 'users'],
  ['Roles', 'roles'],
  ['Password files', 'files', 'users'],
  ['ACL file', 'files', 'rules'],
  ['Ban file', 'files', 'bans']
]

export function accessTabs (current) {
  return tabs('Users and rules', TABS.map(([label, section, list]) => [label, linkTo(section, { list }), label === current]))
}

export const accessLabel = (access) => h('span', { class: access === 'deny' ? 'access bad' : 'access' }, access)

export function renderRules (rules) {
  if (rules.length === 0) return muted('–')
  return h('ul', { class: 'rules' },
    rules.slice(0, RULES_SHOWN).map((rule) => h('li', {}, accessLabel(rule.access), name(rule.filter))),
    rules.length > RULES_SHOWN && h('li', {}, muted(`and ${rules.length - RULES_SHOWN} more`)))
}

const formatRule = ({ access, filter }) => `${access} ${filter}`

export function rulesField (rules) {
  return textArea('Rules', 'rules', {
    value: rules.map(formatRule).join('\n'),
    placeholder: 'readwrite devices/%c/#',
    hint: 'One per line: read, write, readwrite or deny, then a topic filter. ' +
      '%u is the user name, %c the client identifier and %t the tenant.'
  })
}

function parseRule (line) {
  const match = /^\s*(read|write|readwrite|deny) +(.+)$/s.exec(line)
  if (!match) throw new Error(`"${line}" is not a rule: expected read, write, readwrite or deny, then a topic filter.`)
  return { access: match[1], filter: match[2] }
}

// The fields of a request that turn `rules` into those of the text of rulesField().
export function diffRules (rules, text) {
  const before = new Set(rules.map(formatRule))
  if (text === [...before].join('\n')) return {}
  const after = new Map(text.split('\n').filter((line) => line.trim()).map(parseRule).map((rule) => [formatRule(rule), rule]))
  return {
    add_rules: [...after].filter(([key]) => !before.has(key)).map(([, rule]) => rule),
    remove_rules: rules.filter((rule) => !after.has(formatRule(rule)))
  }
}
