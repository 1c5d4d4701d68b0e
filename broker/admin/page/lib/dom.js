// Builds and updates elements. Strings only ever become text nodes and attribute values, never markup.
import { escapeText } from './text.js'

const HANDLERS = ['onclick', 'onchange', 'oninput', 'onkeydown', 'onsubmit', 'onclose']

function toNodes (children) {
  return children.flat(Infinity)
    .filter((child) => child !== undefined && child !== null && child !== false && child !== '')
    .map((child) => child instanceof Node ? child : document.createTextNode(escapeText(String(child))))
}

// h('a', { href, onclick }, 'text', element, [more]). Undefined and false attributes and children are left out.
export function h (tag, attributes, ...children) {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === undefined || value === false) continue
    if (HANDLERS.includes(name)) element[name] = value
    else element.setAttribute(name, value === true ? '' : value)
  }
  element.append(...toNodes(children))
  return element
}

function patchElement (current, wanted) {
  for (const name of current.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) current.removeAttribute(name)
  }
  for (const { name, value } of wanted.attributes) {
    if (current.getAttribute(name) !== value) current.setAttribute(name, value)
  }
  for (const name of HANDLERS) current[name] = wanted[name]
  patchChildren(current, [...wanted.childNodes])
}

function patchChildren (parent, nodes) {
  const existing = [...parent.childNodes]
  nodes.forEach((wanted, index) => {
    const current = existing[index]
    if (!current) parent.append(wanted)
    else if (current.nodeName !== wanted.nodeName) current.replaceWith(wanted)
    else if (current instanceof Element) patchElement(current, wanted)
    else if (current.data !== wanted.data) current.data = wanted.data
  })
  for (const extra of existing.slice(nodes.length)) extra.remove()
}

// Makes the children of `parent` equal to `children`, which must be newly built. Existing elements are reused, so a refresh
// keeps the focus, the text selection and scroll positions.
export function update (parent, ...children) {
  patchChildren(parent, toNodes(children))
}
