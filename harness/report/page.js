// Runs in the page of a report. All times are seconds since the first fault.

const AXIS = 30
/** The height of a chart's legend. */
const LEGEND = 36
const GAP = 4
const PRINTED_WIDTH = 680
/** The page of a running drill has larger text on a wide screen. */
const getTextScale = () =>
  Math.max(1, Number.parseFloat(getComputedStyle(document.documentElement).fontSize) / 16)
/** For each joined column. 2 keeps a gap in the latency open across the other charts' points. */
const NULL_MODES = [
  [1, 1, 1],
  [1, 2, 2],
  [1, 1, 1],
]

const filter = document.querySelector('.filter')
const statusButtons = document.querySelectorAll('.filters button')
filter?.addEventListener('input', filterScenarios)
for (const button of statusButtons) {
  button.onclick = () => {
    for (const each of statusButtons)
      each.ariaPressed = each === button && each.ariaPressed !== 'true'
    filterScenarios()
  }
}

/** Shows the scenarios that have the chosen result and all words of the filter. */
function filterScenarios() {
  const words = filter.value.toLowerCase().split(/\s+/)
  const result = document.querySelector('[aria-pressed=true]')?.value
  const shown = [...document.querySelectorAll('.overview tbody tr')]
    .filter((row) => words.every((word) => row.dataset.words.toLowerCase().includes(word)))
    .filter((row) => result === undefined || row.dataset.result === result)
    .map((row) => row.dataset.folder)
  for (const each of document.querySelectorAll('[data-folder]')) {
    each.hidden = !shown.includes(each.dataset.folder)
  }
}

document.querySelector('.to-caveats')?.addEventListener('click', () => {
  const ofRun = document.getElementById('limitations')
  const target = ofRun ?? document.querySelector('.caveats, .tested, .replacements')
  target.scrollIntoView()
})

for (const scenario of document.querySelectorAll('article.scenario')) void start(scenario)
for (const scenario of document.querySelectorAll('details.scenario')) {
  scenario.ontoggle = () => {
    if (!scenario.open) return
    scenario.ontoggle = null
    void start(scenario)
  }
  scenario.ontoggle()
}

// Expand a collapsed scenario when a link in the overview jumps to it.
window.onhashchange = () => {
  const target = document.getElementById(decodeURIComponent(location.hash.slice(1)))
  if (target?.matches('.scenario')) target.open = true
}
window.onhashchange()

async function start(scenario) {
  const figure = scenario.querySelector('.timeline')
  const moments = [...scenario.querySelectorAll('.moments button')]
  let lines = []
  const show = (at) => {
    const nearest = closest(moments, at)
    for (const moment of moments) moment.ariaCurrent = moment === nearest ? 'true' : null
    const visible = lines.filter((line) => !line.hidden)
    scrollTo(closest(visible, at))
  }
  const choose = (at) => {
    figure?.style.setProperty('--chosen', at)
    show(at)
  }
  for (const moment of moments) moment.onclick = () => choose(Number(moment.dataset.at))
  for (const bar of scenario.querySelectorAll('[data-step]')) {
    const step = document.getElementById(`${scenario.id}-step-${bar.dataset.step}`)
    if (step === null) continue
    bar.onclick = () => {
      step.parentElement.open = true
      step.open = true
      step.scrollIntoView({ block: 'center' })
    }
  }
  if (figure !== null) drawTimeline(figure, choose)
  lines = await showLogs(scenario)
  const first = scenario.querySelector('.fault button') ?? scenario.querySelector('.bad button')
  const cause = lines[scenario.querySelector('.lines')?.dataset.first]
  show(Number((cause ?? first)?.dataset.at ?? 0))
  scrollTo(cause)
}

function closest(elements, at) {
  const distance = (element) => Math.abs(element.dataset.at - at)
  return elements.toSorted((a, b) => distance(a) - distance(b))[0]
}

/** Scrolls the log view to a line, without scrolling the page. */
function scrollTo(line) {
  if (line === undefined) return
  const box = line.parentElement
  box.querySelector('.chosen')?.classList.remove('chosen')
  line.classList.add('chosen')
  box.scrollTop = line.offsetTop - box.clientHeight / 3
}

async function showLogs(scenario) {
  const box = scenario.querySelector('.lines')
  if (box === null) return []
  const packed = scenario.querySelector('.packed').textContent
  const bytes = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0))
  const text = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))
  const elements = (await new Response(text).json()).map(([at, source, message]) => {
    const line = document.createElement('div')
    line.dataset.at = at
    line.dataset.source = source
    line.className = /\[(WARN|ERROR)/.exec(message)?.[1].toLowerCase() ?? ''
    const cells = { time: inSeconds(at, 2), b: source, samp: message }
    for (const [name, content] of Object.entries(cells)) {
      line.appendChild(document.createElement(name)).textContent = content
    }
    return line
  })
  box.replaceChildren(...elements)
  filterLogs(scenario.querySelector('.log-filter'), elements)
  return elements
}

/** Shows the lines of the chosen source that have all the words. */
function filterLogs(form, lines) {
  const [input, select, output] = form.children
  form.oninput = () => {
    const words = input.value.toLowerCase().split(/\s+/)
    for (const line of lines) {
      const text = line.lastChild.textContent.toLowerCase()
      const isOfSource = select.value === '' || select.value === line.dataset.source
      line.hidden = !isOfSource || !words.every((word) => text.includes(word))
    }
    output.value = `${lines.filter((line) => !line.hidden).length} of ${lines.length} lines`
  }
  form.oninput()
}

const inSeconds = (at, digits) => `${at < 0 ? '−' : '+'}${Math.abs(at).toFixed(digits)} s`

/**
 * Draws the charts behind the HTML rows of bars, and handles dragging and clicking. Each series has
 * a scale that keeps it inside its own band.
 * @param signal removes the charts and their listeners
 */
function drawTimeline(figure, choose, signal) {
  const { from, to, responses, latency, host } = JSON.parse(figure.dataset.series)
  const holder = figure.querySelector('.plot')
  const bars = figure.querySelector('.chosen-at')
  const [hint, reset] = figure.nextElementSibling.children
  const usualHint = hint.textContent
  const colour = (name) => () => {
    holder.style.color = `var(${name})`
    return getComputedStyle(holder).color
  }
  const responseAxis = buildResponseAxis(responses)
  const latencyAxis = buildLatencyAxis(latency)
  const percents = [0, 50, 100].map((value) => ({ value, label: `${value} %` }))
  const hostAxis = { scale: 'cpu', place: 2, ticks: percents }
  const axes = [responseAxis, latencyAxis, ...(host.length > 0 ? [hostAxis] : [])]
  const charts = [...figure.querySelectorAll('.row.tall')].reverse()
  const band = ({ place, ticks }) => ({
    range: () => {
      const [low, high] = [ticks[0].value, ticks.at(-1).value]
      const perPixel = (high - low) / (charts[place].offsetHeight - LEGEND - GAP)
      const below = charts.slice(0, place).reduce((sum, chart) => sum + chart.offsetHeight, GAP)
      return [low - below * perPixel, low + (figure.clientHeight - AXIS - below) * perPixel]
    },
  })
  const area = (scale, name) => ({
    scale,
    fill: colour(name),
    fillTo: 0,
    width: 0,
    points: { show: false },
    paths: uPlot.paths.stepped({ align: 1 }),
  })
  const line = (scale, name) => ({
    scale,
    stroke: colour(name),
    width: 1.5,
    points: { show: true, size: 3, fill: colour(name) },
  })
  // A stepped line ends at the next data point, so the last second needs an extra point.
  const steps = [...responses, ...responses.slice(-1).map(([at]) => [at + 1, 0, 0])]
  const column = (rows, i) => rows.map((row) => row[i])
  const plot = new uPlot(
    {
      width: figure.clientWidth,
      height: figure.clientHeight,
      padding: [0, 16, 0, () => bars.offsetLeft],
      legend: { show: false },
      cursor: { y: false, points: { show: false }, drag: { dist: 6 } },
      scales: {
        x: { time: false, min: from, max: to },
        responses: band(responseAxis),
        ms: band(latencyAxis),
        cpu: host.length > 0 ? band(hostAxis) : {},
      },
      axes: [
        {
          size: AXIS,
          stroke: colour('--quiet'),
          font: `${Math.round(12 * getTextScale())}px system-ui, sans-serif`,
          space: 50 * getTextScale(),
          grid: { stroke: colour('--line'), width: 1 },
          ticks: { show: false },
          incrs: [0.01, 0.1, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600],
          values: (_, times) => times.map(Math.max(...times) < 120 ? shortTime : longTime),
        },
      ],
      series: [
        {},
        area('responses', '--errors'),
        area('responses', '--succeeded'),
        line('ms', '--quiet'),
        line('ms', '--accent'),
        area('cpu', '--line'),
        area('cpu', '--foreign'),
      ],
      hooks: {
        drawAxes: [(plot) => drawTicks(plot, axes, colour)],
        draw: [() => fitLabels(figure)],
        setScale: [
          ({ scales: { x } }, key) => {
            if (key !== 'x') return
            figure.style.setProperty('--min', x.min)
            figure.style.setProperty('--max', x.max)
            reset.hidden = x.min === from && x.max === to
          },
        ],
        setCursor: [
          ({ cursor: { left }, posToVal }) => {
            hint.textContent =
              left < 0 ? usualHint : readout(posToVal(left, 'x'), responses, latency)
          },
        ],
      },
    },
    uPlot.join(
      [
        [column(steps, 0), steps.map(([, good, bad]) => good + bad), column(steps, 1)],
        [
          column(latency, 0).map((at) => at + 0.5),
          column(latency, 1).map(log10),
          column(latency, 2).map(log10),
        ],
        [0, 1, 2].map((i) => column(host, i)),
      ],
      NULL_MODES,
    ),
    holder,
  )
  plot.over.onclick = () => choose(plot.posToVal(plot.cursor.left, 'x'))
  reset.onclick = () => plot.setScale('x', { min: from, max: to })
  const resize = () => plot.setSize({ width: figure.clientWidth, height: figure.clientHeight })
  const observer = new ResizeObserver(resize)
  observer.observe(figure)
  signal?.addEventListener('abort', () => {
    observer.disconnect()
    plot.destroy()
  })
  const listen = (target, type, listener) => target.addEventListener(type, listener, { signal })
  listen(matchMedia('(prefers-color-scheme: dark)'), 'change', () => plot.redraw())
  listen(window, 'beforeprint', () => {
    document.documentElement.style.colorScheme = 'light'
    figure.style.width = `${PRINTED_WIDTH}px`
    resize()
  })
  listen(window, 'afterprint', () => {
    document.documentElement.style.colorScheme = ''
    figure.style.width = ''
    resize()
  })
}

/** Builds the axis of the response chart, from 0 to a round number. */
function buildResponseAxis(responses) {
  const half = Math.max(2, ...responses.map(([, good, bad]) => good + bad)) / 2
  const power = 10 ** Math.floor(Math.log10(half))
  const step = power * Math.ceil(half / power)
  const ticks = [0, step, 2 * step].map((value) => ({ value, label: String(value) }))
  return { scale: 'responses', place: 0, ticks }
}

/** Builds a logarithmic latency axis, because an election takes 1,000 times as long as a read. */
function buildLatencyAxis(latency) {
  const values = latency.flatMap(([, p50, max]) => (max === null ? [] : [log10(p50), log10(max)]))
  const low = Math.floor(Math.min(1, ...values))
  const high = Math.ceil(Math.max(low + 1, ...values))
  const ticks = Array.from({ length: high - low + 1 }, (_, i) => {
    const value = low + i
    return { value, label: value < 3 ? `${10 ** value} ms` : `${10 ** (value - 3)} s` }
  })
  return { scale: 'ms', place: 1, ticks }
}

function log10(ms) {
  return ms === null ? null : Math.log10(Math.max(0.1, ms))
}

/** Labels each band. uPlot's own y axes would span the whole plot. */
function drawTicks(plot, axes, colour) {
  const { ctx, bbox } = plot
  const ratio = uPlot.pxRatio
  ctx.save()
  ctx.font = `${11 * ratio * getTextScale()}px system-ui, sans-serif`
  ctx.textAlign = 'right'
  ctx.textBaseline = 'middle'
  for (const { scale, ticks } of axes) {
    for (const { value, label } of ticks) {
      const y = Math.round(plot.valToPos(value, scale, true))
      ctx.fillStyle = colour('--line')()
      ctx.fillRect(bbox.left, y, bbox.width, ratio)
      ctx.fillStyle = colour('--quiet')()
      ctx.fillText(label, bbox.left - 8 * ratio, y)
    }
  }
  ctx.restore()
}

/**
 * Gives each bar the longest label that fits inside it, or else beside it. A bar without room for any
 * has only its tooltip. The steps of a procedure are too close together for labels beside them.
 */
function fitLabels(figure) {
  for (const track of figure.querySelectorAll('.track')) {
    const { left, right } = track.getBoundingClientRect()
    const boxes = [...track.children].map((bar) => bar.getBoundingClientRect())
    let freeFrom = left
    for (const [i, bar] of [...track.children].entries()) {
      const [label, box] = [bar.firstElementChild, boxes[i]]
      const isInView = box.left < right - 1 && box.right > left
      const rooms = { inside: isInView ? box.width : 0 }
      if (isInView && !bar.matches('.step')) {
        rooms.after = Math.min(right, boxes[i + 1]?.left ?? right) - box.right
        rooms.before = box.left - freeFrom
      }
      const fits = JSON.parse(bar.dataset.texts).some((text) => {
        label.textContent = text
        label.className = Object.keys(rooms).find((side) => label.offsetWidth <= rooms[side]) ?? ''
        return label.className !== ''
      })
      if (!fits) label.textContent = ''
      freeFrom = Math.max(box.right, label.getBoundingClientRect().right)
    }
  }
}

const shortTime = (seconds) => `${Number(seconds.toFixed(2))} s`

/** Formats seconds as `1:40`. */
const longTime = (seconds) => {
  const size = Math.abs(seconds)
  const rest = String(Math.floor(size % 60)).padStart(2, '0')
  return `${seconds < 0 ? '−' : ''}${Math.floor(size / 60)}:${rest}`
}

/** Formats the responses and latency of the second that contains `at`. */
function readout(at, responses, latency) {
  const findRow = (rows) => rows.find(([from]) => from <= at && at < from + 1) ?? []
  const [, good = 0, bad = 0] = findRow(responses)
  const [, p50, max] = findRow(latency)
  const times = max == null ? '' : `, median ${p50} ms, slowest ${max} ms`
  return `${inSeconds(at, 1)}: ${good} successful and ${bad} failed responses${times}`
}
