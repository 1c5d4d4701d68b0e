// Formats figures. An absent value is unknown, and is never formatted as 0.

export const UNKNOWN = 'unknown'
const NEVER_S = 4294967295

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })
const clock = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' })

// The API sends 64-bit numbers as strings.
const ifKnown = (format) => (value) => value === undefined || value === null ? UNKNOWN : format(Number(value))

export const formatCount = ifKnown(whole.format)
export const formatCompact = ifKnown(compact.format)
export const formatRate = ifKnown((value) => `${(value < 100 ? short : whole).format(value)}/s`)
export const formatLatency =
  ifKnown((seconds) => seconds < 1 ? `${short.format(seconds * 1000)} ms` : `${short.format(seconds)} s`)

export const formatBytes = ifKnown((bytes) => {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB']
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  const value = bytes / 1024 ** power
  return `${(value < 100 ? short : whole).format(value)} ${units[power]}`
})

export const formatDuration = ifKnown((seconds) => {
  const units = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']]
  const first = units.findIndex(([size]) => seconds >= size)
  if (first < 0) return '0 s'
  const [[size, unit], [nextSize, nextUnit] = [Infinity]] = units.slice(first)
  const rest = Math.floor(seconds % size / nextSize)
  return `${Math.floor(seconds / size)} ${unit}${rest ? ` ${rest} ${nextUnit}` : ''}`
})

export const formatExpiry = (seconds) => seconds === NEVER_S ? 'never' : formatDuration(seconds)
export const formatReason = (reason) => reason.replaceAll('_', ' ')
export const pluralize = (count, noun) => `${formatCount(count)} ${noun}${Number(count) === 1 ? '' : 's'}`

// These take RFC 3339 or milliseconds, and use the browser's time zone.
export const formatTime = (time) => clock.format(new Date(time))
export const formatPreciseTime = (time) => `${formatTime(time)}.${String(new Date(time).getMilliseconds()).padStart(3, '0')}`

export function formatDateTime (time) {
  if (time === undefined) return UNKNOWN
  const date = new Date(time)
  const day = [date.getFullYear(), date.getMonth() + 1, date.getDate()].map((part) => String(part).padStart(2, '0'))
  return `${day.join('-')} ${formatTime(time)}`
}
