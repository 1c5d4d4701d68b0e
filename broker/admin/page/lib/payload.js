// Payloads: decoding, showing them as text, JSON or hex, and finding the numbers in them.
import { h } from './dom.js'
import { formatBytes } from './format.js'
import { escapeName } from './text.js'
import { emptyState, notice } from './widgets.js'

const SHOWN_BYTES_MAX = 65536
const PREVIEW_BYTES = 120
const NUMERIC_FIELDS_MAX = 50
const JSON_TOKEN = /"(?:\\.|[^"\\])*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g

export const encodeBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
export const toHex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ')

export function decodeBase64 (base64, max = Infinity) {
  return Uint8Array.from(atob(base64.slice(0, Math.ceil(max / 3) * 4)).slice(0, max), (character) => character.charCodeAt(0))
}

export const countBase64Bytes = (base64) => base64 ? (base64.length / 4 - 1) * 3 + decodeBase64(base64.slice(-4)).length : 0

export function parseHex (text) {
  const digits = text.replace(/\s/g, '')
  if (/[^0-9a-f]/i.test(digits) || digits.length % 2) {
    throw new Error('The payload is not hex: expected pairs of digits, such as 01 ff.')
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16))
}

// Undefined if the bytes are not UTF-8. The last character may be cut off.
function decodeText (bytes, truncated) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, { stream: truncated })
  } catch (error) {
    return undefined
  }
}

function parseJson (text) {
  try {
    return JSON.parse(text)
  } catch (error) {
    return undefined
  }
}

// `message` has `payload` in base64, perhaps only its beginning, and `payload_bytes`.
function decodePayload (message, max) {
  const bytes = decodeBase64(message.payload, max)
  const truncated = bytes.length < message.payload_bytes
  const text = decodeText(bytes, truncated)
  return { bytes, truncated, text, binary: text === undefined || /(?![\t\r\n])\p{Cc}/u.test(text) }
}

// One line.
export function previewPayload (message) {
  if (message.payload === undefined) return formatBytes(message.payload_bytes)
  if (message.payload_bytes === 0) return '(empty)'
  const { bytes, truncated, text, binary } = decodePayload(message, PREVIEW_BYTES)
  return (binary ? toHex(bytes) : escapeName(text.replace(/[ \t\r\n]+/g, ' '))) + (truncated ? '…' : '')
}

// Indents the text as it is. Parsing and printing it would round large numbers and drop repeated keys.
function highlightJson (text) {
  const tokens = text.match(JSON_TOKEN)
  let depth = 0
  const newLine = () => `\n${'  '.repeat(Math.min(depth, 20))}`
  return tokens.map((token, index) => {
    if (token === '{' || token === '[') {
      depth++
      return token + newLine()
    }
    if (token === '}' || token === ']') {
      depth--
      return newLine() + token
    }
    if (token === ',') return token + newLine()
    if (token === ':') return ': '
    const kind = tokens[index + 1] === ':' ? 'key' : token.startsWith('"') ? 'string' : 'literal'
    return h('span', { class: `json-${kind}` }, token)
  })
}

function dumpHex (bytes) {
  const lines = []
  for (let offset = 0; offset < bytes.length; offset += 8) {
    const line = bytes.subarray(offset, offset + 8)
    const ascii = Array.from(line, (byte) => byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '·').join('')
    lines.push(`${offset.toString(16).padStart(4, '0')}  ${toHex(line).padEnd(23)}  ${ascii}`)
  }
  return lines.join('\n')
}

// `format` is 'auto', 'text', 'json' or 'hex'.
export function renderPayload (message, format) {
  if (message.payload === undefined) return emptyState('A read token shows only the payloads of retained messages.')
  if (message.payload_bytes === 0) return emptyState('The payload is empty.')
  const { bytes, truncated, text, binary } = decodePayload(message, SHOWN_BYTES_MAX)
  const isJson = !truncated && parseJson(text) !== undefined
  const shownAs = ['text', 'hex'].includes(format) ? format : isJson ? 'json' : binary ? 'hex' : 'text'
  const render =
    { json: () => highlightJson(text), hex: () => dumpHex(bytes), text: () => text ?? new TextDecoder().decode(bytes) }
  return [
    h('pre', { class: 'payload', dir: 'ltr', tabindex: 0, 'data-format': shownAs }, render[shownAs]()),
    format === 'json' && !isJson && !truncated && notice('plain', 'The payload is not valid JSON.'),
    truncated && notice('plain', `Showing the first ${formatBytes(bytes.length)} of ${formatBytes(message.payload_bytes)}.`)
  ]
}

// Maps the path of each number in a JSON payload to its value. A payload that is just a number has the path 'value'.
export function findNumbers (message) {
  const numbers = new Map()
  if (message.payload === undefined) return numbers
  const { text = '', truncated } = decodePayload(message, SHOWN_BYTES_MAX)
  function collect (value, path) {
    if (numbers.size >= NUMERIC_FIELDS_MAX || path.length > 4) return
    if (Number.isFinite(value)) numbers.set(path.join('.') || 'value', value)
    if (value === null || typeof value !== 'object') return
    for (const [key, inner] of Object.entries(value)) collect(inner, [...path, key])
  }
  if (!truncated) collect(/^\s*[-+]?\d*\.?\d+\s*$/.test(text.slice(0, 40)) ? Number(text) : parseJson(text), [])
  return numbers
}
