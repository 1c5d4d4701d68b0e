// The topics that the console has seen, as a tree of their levels, with a bounded log of recent messages.

const NODES_MAX = 20000
const CHARACTERS_MAX = 32e6 // of topics and of their latest payloads
const LOG_MESSAGES_MAX = 20000
const LOG_CHARACTERS_MAX = 16e6

const collator = new Intl.Collator('en', { numeric: true })

function estimateSize (message) {
  if (!message) return 0
  const texts = [message.topic, message.payload ?? '', message.content_type, message.response_topic, message.correlation_data,
    message.publisher, ...message.user_properties.flatMap(({ name, value }) => [name, value])]
  return texts.reduce((sum, text) => sum + text.length + 16, 0)
}

class TopicNode {
  constructor (parent, level) {
    this.parent = parent
    this.level = level
    this.topic = parent?.parent ? `${parent.topic}/${level}` : level
    this.children = new Map()
    this.sorted = undefined
    this.isTopic = false // and not only a level of other topics
    this.topics = 0 // here and below
    this.messages = 0 // here and below
    this.latest = undefined // the last live message
    this.retained = undefined // { payload_bytes, message, checkedAt }; `message` once it is loaded
    this.retainedChangedAt = 0
  }

  get sortedChildren () {
    if (!this.sorted) this.sorted = [...this.children.values()].sort((a, b) => collator.compare(a.level, b.level))
    return this.sorted
  }

  // The most recent message that is known.
  get value () {
    return this.latest && !this.latest.retain ? this.latest : this.retained?.message
  }
}

export class TopicTree {
  constructor () {
    this.root = new TopicNode(undefined, '')
    this.nodes = new Map() // by topic
    this.full = false // topics or values were left out
    this.characters = 0
    this.log = []
    this.logCharacters = 0
  }

  // Undefined if the tree is full.
  add (topic) {
    const known = this.nodes.get(topic)
    if (known?.isTopic) return known
    const levels = topic.split('/')
    if (this.nodes.size + levels.length > NODES_MAX || this.characters > CHARACTERS_MAX) {
      this.full = true
      return undefined
    }
    let node = this.root
    for (const level of levels) {
      node.topics++
      if (!node.children.has(level)) {
        const child = new TopicNode(node, level)
        node.children.set(level, child)
        node.sorted = undefined
        this.nodes.set(child.topic, child)
        this.characters += child.topic.length
      }
      node = node.children.get(level)
    }
    node.topics++
    node.isTopic = true
    return node
  }

  addMessage (message) {
    this.log.push(message)
    this.logCharacters += estimateSize(message)
    if (this.log.length > LOG_MESSAGES_MAX || this.logCharacters > LOG_CHARACTERS_MAX) {
      for (const old of this.log.splice(0, Math.ceil(this.log.length / 4))) this.logCharacters -= estimateSize(old)
    }
    const node = this.add(message.topic)
    if (!node) return
    this.characters += estimateSize(message) - estimateSize(node.latest)
    node.latest = message
    for (let above = node; above; above = above.parent) above.messages++
    if (message.retain) this.setRetained(node, message.payload_bytes > 0 ? message : undefined)
  }

  // `message` undefined: the topic has no retained message.
  setRetained (node, message) {
    node.retainedChangedAt = performance.now()
    node.retained = message && { payload_bytes: message.payload_bytes, message, checkedAt: node.retainedChangedAt }
  }

  // Applies a list of retained topics that was requested at `listedAt`. Changes since then take precedence.
  applyRetainedList (rows, complete, listedAt) {
    const listed = new Set()
    for (const { topic, payload_bytes: bytes } of rows) {
      const node = this.add(topic)
      listed.add(node)
      if (node && node.retainedChangedAt < listedAt && node.retained?.payload_bytes !== bytes) {
        node.retained = { payload_bytes: bytes, checkedAt: -Infinity }
      }
    }
    if (!complete) return
    for (const node of this.nodes.values()) {
      if (!listed.has(node) && node.retainedChangedAt < listedAt) node.retained = undefined
    }
  }
}
