// Makes text from clients safe to look at. Characters that are invisible, or that reorder their neighbours, are spelled out.

// All but line breaks, tabs, and the joiners and variation selector that emoji and some scripts need.
const HIDDEN_IN_TEXT = /(?![\n\t]|\r\n|\u200c|\u200d|\ufe0f)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu
const HIDDEN_IN_NAME = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]/gu

const spellOut = (character) => `‹U+${character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}›`

export const escapeText = (text) => text.replace(HIDDEN_IN_TEXT, spellOut)

// Stricter, so that two different identifiers do not look the same.
export const escapeName = (text) => text.replace(HIDDEN_IN_NAME, spellOut)

// Cuts out the middle: identifiers often differ only at their end.
export function shorten (text, max) {
  if (text.length <= max) return text
  const tail = Math.floor(max / 4)
  return `${text.slice(0, max - tail).replace(/[\ud800-\udbff]$/, '')}…${text.slice(-tail).replace(/^[\udc00-\udfff]/, '')}`
}
