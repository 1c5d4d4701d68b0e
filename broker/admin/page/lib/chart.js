// Time series charts, drawn by uPlot. A null value is a gap.
import UPlot from '../vendor/uplot/uPlot.esm.js'
import { h } from './dom.js'
import { formatDateTime, formatTime } from './format.js'

const HEIGHT = 150
const FONT = '11px Inter, system-ui, sans-serif'
const GRID = { stroke: '#8a94a626', width: 1 }
const SHADE = '#d9962126'
const DAY_S = 86400
const TICK_STEPS_S = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200,
  ...[1, 2, 7, 14, 30, 90, 365].map((days) => days * DAY_S)]
// Legible on both themes.
const COLORS = ['#2f7de1', '#12a594', '#d98218', '#9a6be0', '#e0527a', '#7d9a1e', '#1fa3cf', '#8a94a6']

function formatTimeTicks (plot, ticks, axis, space, step) {
  return ticks.map((seconds) => {
    const [day, time] = formatDateTime(seconds * 1000).split(' ')
    return step >= DAY_S || time === '00:00:00' ? day.slice(5) : time.slice(0, step < 60 ? 8 : 5)
  })
}

const formatCursorTime = (seconds) => (Date.now() / 1000 - seconds < DAY_S ? formatTime : formatDateTime)(seconds * 1000)

// `format` writes a value in the legend, and `formatTick` on the axis. `fromZero`: the axis starts at 0. `whole`: of counts.
export function createChart ({ signal, title, format, formatTick = format, fromZero = true, whole = false }) {
  const element = h('div', { class: 'chart', role: 'group', 'aria-label': title })
  let plot
  let shown = { series: [] }

  function shadeIntervals ({ ctx, bbox }) {
    ctx.save()
    ctx.fillStyle = SHADE
    for (const interval of shown.shaded ?? []) {
      const [left, right] = interval.map((time) => Math.round(Math.max(bbox.left, plot.valToPos(time, 'x', true))))
      ctx.fillRect(left, bbox.top, right - left, bbox.height)
    }
    ctx.restore()
  }

  // Isolated values would be invisible as a line.
  function findIsolatedPoints (self, index) {
    const values = self.data[index]
    const isKnown = (at) => Number.isFinite(values[at])
    return [...values.keys()].filter((at) => isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1))
  }

  function describeSeries ({ label }, index) {
    const color = COLORS[index % COLORS.length]
    return {
      label,
      stroke: color,
      fill: shown.series.length === 1 && fromZero ? `${color}1f` : undefined,
      width: 1.5,
      points: { show: false, size: 4, fill: color, filter: findIsolatedPoints },
      // Without a cursor, the legend shows the latest value.
      value: (self, value, series, at) => format(at === null ? self.data[series]?.at(-1) : value)
    }
  }

  function describePlot () {
    const axis = { stroke: () => getComputedStyle(element).color, font: FONT, grid: GRID, ticks: { show: false } }
    const yRange = (self, min, max) => fromZero
      ? [0, UPlot.rangeNum(0, max || 1, 0.1, true)[1]]
      : UPlot.rangeNum(min ?? 0, max ?? 1, 0.1, true)
    return {
      width: element.clientWidth || 300,
      height: HEIGHT,
      padding: [8, 28, 0, 0],
      cursor: { y: false, drag: { x: false }, sync: { key: 'time' } },
      legend: { markers: { width: 0, fill: (self, index) => COLORS[(index - 1) % COLORS.length] } },
      scales: { x: { range: () => shown.range }, y: { range: yRange } },
      axes: [
        { ...axis, size: 24, space: 62, incrs: TICK_STEPS_S, grid: { show: false }, values: formatTimeTicks },
        {
          ...axis,
          size: (self, labels) => 14 + 6.5 * Math.max(4, ...(labels ?? []).map((label) => label.length)),
          space: 28,
          values: (self, ticks) => ticks.map((tick) => whole && !Number.isInteger(tick) ? '' : formatTick(tick))
        }
      ],
      series: [{ label: 'Time', value: (self, time) => time === null ? '' : formatCursorTime(time) },
        ...shown.series.map(describeSeries)],
      hooks: { drawClear: [shadeIntervals] }
    }
  }

  const resizing = new ResizeObserver(() => {
    if (plot && element.clientWidth > 0) plot.setSize({ width: element.clientWidth, height: HEIGHT })
  })
  resizing.observe(element)
  window.addEventListener('themechange', () => plot?.redraw(false, true), { signal })
  signal.addEventListener('abort', () => {
    resizing.disconnect()
    plot?.destroy()
  })

  // `next` is { times, series: [{ label, values }], range: [from, to], shaded: [[from, to]] }, with times in seconds.
  function draw (next) {
    const listLabels = ({ series }) => JSON.stringify(series.map(({ label }) => label))
    const sameSeries = plot && listLabels(shown) === listLabels(next)
    shown = next
    const data = [next.times, ...next.series.map(({ values }) => values)]
    if (sameSeries) return plot.setData(data)
    plot?.destroy()
    plot = new UPlot(describePlot(), data, element)
  }

  return { element, draw }
}
