// Small building blocks of all views.
import { canWrite, getTenant } from './api.js'
import { h } from './dom.js'
import { UNKNOWN } from './format.js'
import { linkTo, linkToItem } from './route.js'
import { escapeName, shorten } from './text.js'

// A tone is 'good', 'warn', 'bad' or 'plain'.
export const badge = (tone, label) => h('span', { class: `badge ${tone}` }, label)
export const notice = (tone, ...content) => h('p', { class: `notice ${tone}` }, content)
export const muted = (...content) => h('span', { class: 'muted' }, content)
export const emptyState = (...content) => h('p', { class: 'empty' }, content)
export const figure = (text) => text === UNKNOWN ? h('span', { class: 'unknown' }, text) : text

// An identifier, topic or other name that a client chose.
export const name = (text, max = 80) => h('bdi', { class: 'name', dir: 'ltr' }, escapeName(shorten(text, max)))
export const fullName = (text) => h('div', { class: 'full-name' }, name(text, Infinity))
export const address = (text) => h('span', { class: 'address' }, name(text))
export const topicLink = (topic) => h('a', { href: linkTo('topics', { filter: topic, topic }) }, name(topic))
export const streamLink = (stream, query) => h('a', { href: linkToItem('streams', stream, query) }, name(stream))
export const queueLink = (queue) => h('a', { href: linkToItem('queues', queue) }, name(queue))
export const sinkLink = (sink) => h('a', { href: linkToItem('sinks', sink) }, name(sink))
export const tenantLink = (tenant) => h('a', { href: linkToItem('tenants', tenant) }, name(tenant))

// The bridge whose queue is the session with this identifier, or undefined. These sessions are global.
export const parseBridgeName = (id) => getTenant() ? undefined : /^\$bridge\/(.+)$/s.exec(id)?.[1]

export function clientLink (id) {
  const bridge = parseBridgeName(id)
  return h('a', { href: bridge ? linkToItem('bridges', bridge) : linkToItem('clients', id) }, name(id))
}

// An error or reason from the node, which may quote a client. Long names are cut first, so that the sentence survives.
export const reasonText = (text) => shorten(text.replace(/\S+/g, (word) => shorten(word, 200)), 1000)

export function pageHeader (title, ...actions) {
  return h('div', { class: 'page-header' }, h('h1', {}, title), h('div', { class: 'actions' }, actions))
}

export const card = (title, ...content) => h('section', { class: 'card' }, title && h('h2', {}, title), content)

export const button = (label, onclick, attributes) => h('button', { type: 'button', onclick, ...attributes }, label)

// A button that changes something. It is disabled for a read token.
export function actionButton (label, onclick, attributes) {
  const locked = canWrite() ? {} : { disabled: true, title: 'Requires a token with the write role' }
  return button(label, onclick, { 'data-action': true, ...attributes, ...locked })
}

// One of several choices. `options`: [value, label].
export function segmented (label, options, current, onSelect) {
  return h('div', { class: 'segmented', role: 'group', 'aria-label': label },
    options.map(([value, text]) => button(text, () => onSelect(value), { 'aria-pressed': String(value === current) })))
}

// `links`: [label, href, current].
export function tabs (label, links) {
  return h('nav', { class: 'tabs', 'aria-label': label },
    links.map(([text, href, current]) => h('a', { href, 'aria-current': current && 'page' }, text)))
}

// `rows`: [label, value]; rows that are false or have no value are left out.
export function facts (rows) {
  const known = rows.filter((row) => row && row[1] !== undefined && row[1] !== '')
  return h('dl', { class: 'facts' }, known.map(([label, value]) => [h('dt', {}, label), h('dd', {}, figure(value))]))
}

export function meter (label, used, total, text) {
  if (!(used >= 0 && total > 0)) return figure(text)
  return h('div', { class: 'usage' }, text,
    h('meter', { 'aria-label': label, max: total, value: used, low: total * 0.8, high: total * 0.92, optimum: 0 }))
}

// For the `missing` field of a response.
export function missingNotice (missing = []) {
  const reasons = new Set(missing.map(({ node, reason }) => node ? `${node}: ${reason}` : reason))
  return reasons.size > 0 && notice('warn', h('strong', {}, 'Incomplete. '), [...reasons].join('; '))
}
