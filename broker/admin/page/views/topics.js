// The live topic tree beside the details of the selected topic.
import { canWrite, getTenant } from '../lib/api.js'
import { h, update } from '../lib/dom.js'
import { textField } from '../lib/form.js'
import { formatCount, pluralize } from '../lib/format.js'
import { staleNotice } from '../lib/panel.js'
import { linkTo, saveQuery } from '../lib/route.js'
import { RETAINED_TOPICS_MAX, watchTopics } from '../lib/topic-feed.js'
import { TopicTree } from '../lib/topic-tree.js'
import { actionButton, button, card, missingNotice, muted, notice, pageHeader } from '../lib/widgets.js'
import { openPublishDialog } from './publish.js'
import { hasTenants } from './tenant-selector.js'
import { createTopicDetails } from './topic-details.js'
import { topicRatesCard } from './topic-rates.js'
import { createTopicRows } from './topic-rows.js'

function renderNotices (tree, { feed, retained }) {
  const limits = [
    feed.data?.skipped > 0 &&
      `The feed is rate-limited and has left out ${pluralize(feed.data.skipped, 'message')}. Subscribers are not affected.`,
    retained.data?.more && `Only the first ${formatCount(RETAINED_TOPICS_MAX)} retained topics are listed.`,
    tree.full && 'The tree is full, so new topics are left out.'
  ].filter(Boolean)
  return [
    staleNotice(feed),
    !feed.error && retained.error &&
      notice('warn', h('strong', {}, 'Retained messages may be missing or stale: '), retained.error.message),
    missingNotice(feed.data?.missing),
    limits.length > 0 && notice('plain', limits.join(' '), ' Narrow the topic filter to see everything.')
  ]
}

function renderReservedHint () {
  const link = (filter) => h('a', { href: linkTo('topics', { filter }) }, filter)
  if (getTenant()) {
    return h('small', { class: 'reserved' }, 'This filter leaves out topics that begin with $, such as ', link('$events/#'), '.')
  }
  return h('small', { class: 'reserved' }, 'Unlike the overview, this filter leaves out topics that begin with $. Watch ',
    link('$SYS/#'), ' or ', link('$events/#'), '. In a cluster, only MQTT clients get the $SYS statistics. ',
    'The topics of tenants are under ', link('$tenant/#'), ', which # includes here.')
}

export function showTopics ({ query, signal }) {
  const filter = query.filter || '#'
  const tree = new TopicTree()
  let states = { feed: {}, retained: {} }
  let lastMessages
  let frozen = false

  const notices = h('div', { class: 'stack' })
  const summary = h('div', { class: 'tree-summary' })
  const details = createTopicDetails({ tree, filter, signal })
  const rows = createTopicRows(tree, query.topic, (topic, clicked) => {
    saveQuery({ filter: query.filter, topic })
    details.select(topic)
    // On a phone the details are below the tree.
    if (clicked && matchMedia('(max-width: 62rem)').matches) details.element.scrollIntoView()
  })
  const form = h('form', {
    class: 'field-row',
    onsubmit (event) {
      event.preventDefault()
      location.hash = linkTo('topics', { filter: form.elements.filter.value })
    }
  },
  textField('Topic filter', 'filter', { value: filter }),
  h('button', {}, 'Watch'),
  textField('Find in tree', 'find', { type: 'search', oninput: (event) => rows.find(event.target.value) }))
  const split = h('div', { class: 'split' },
    card('', form, summary, /^[#+]/.test(filter) && renderReservedHint(), rows.element), details.element)

  function toggleFrozen () {
    frozen = !frozen
    details.freeze(frozen)
    render()
  }

  function render () {
    update(notices, renderNotices(tree, states))
    split.classList.toggle('stale', Boolean(states.feed.error && states.feed.data))
    const counts = `${pluralize(tree.root.topics, 'topic')}, ${pluralize(tree.root.messages, 'live message')}`
    update(summary,
      muted(states.feed.data || states.feed.error ? counts : 'Connecting…'),
      button(frozen ? 'Resume' : 'Pause', toggleFrozen, { class: 'small', 'aria-pressed': String(frozen) }))
    if (!frozen) rows.render()
  }

  watchTopics({
    signal,
    filter,
    tree,
    listVisible: rows.listVisible,
    hasTenants,
    onChange (next) {
      states = next
      const messages = states.feed.data?.messages
      details.addMessages(messages && messages !== lastMessages ? messages : [])
      lastMessages = messages
      render()
    }
  })
  details.select(query.topic)
  render()
  return [
    pageHeader('Topics', actionButton('Publish', () => openPublishDialog(rows.selected() ?? ''), { class: 'primary' })),
    notices,
    split,
    !canWrite() &&
      h('p', { class: 'muted' }, 'With a read token, messages that are not retained show their size instead of their payload.'),
    !getTenant() && topicRatesCard(signal)
  ]
}
