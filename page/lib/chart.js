// Braid, Apache-2.0.
//
// A line chart over time, drawn by Chart.js. It is a custom element, so that it can free its canvas when it leaves the
// document, and `patch` hands it new data in place.
import { h, patch } from './dom.js';
import { brief, bytes, moment, rate, UNKNOWN } from './words.js';

/**
 * @typedef {{ label: string, values: (number | null)[] }} Line
 * @typedef {{ title: string, unit: string, start: number, stepMs: number, lines: Line[] }} Plot
 */

const COLORS = 8;
const MINUTE_MS = 60_000;
const TICK_MINUTES = [1, 2, 5, 10, 15, 30, 60, 120, 180, 240, 360, 720];
/** The newest slots may not have been sampled yet. */
const RECENT_POINTS = 3;

/** @type {Promise<any> | undefined} */
let library;
const loadLibrary = () =>
  (library ??= import(new URL('../chart.js', import.meta.url).href).then(() => Reflect.get(globalThis, 'Chart')));

/** @param {(number | null)[]} [values] */
export const latestOf = (values = [], points = RECENT_POINTS) =>
  values
    .slice(-points)
    .filter((each) => each != null)
    .at(-1) ?? null;

/**
 * @param {number | null} value
 * @param {string} unit
 * @returns {string}
 */
export function formatValue(value, unit) {
  if (value == null) return UNKNOWN;
  if (unit.startsWith('bytes')) return bytes(value) + unit.slice('bytes'.length);
  if (value > 0 && value < 1) return value.toLocaleString('en', { maximumSignificantDigits: 2 });
  return value < 10_000 ? rate(value) : brief(value);
}

/**
 * Returns ticks at round times of the reader's day.
 * @param {{ min: number, max: number, width: number }} axis
 */
function timeTicks({ min, max, width }) {
  const minutes = TICK_MINUTES.find((each) => (max - min) / (each * MINUTE_MS) <= width / 72) ?? 720;
  const step = minutes * MINUTE_MS;
  const offset = new Date(min).getTimezoneOffset() * MINUTE_MS;
  const ticks = [];
  for (let value = Math.ceil((min - offset) / step) * step + offset; value <= max; value += step) ticks.push({ value });
  return ticks;
}

/**
 * @param {Plot} plot
 * @param {(name: string) => string} colorOf
 */
function optionsOf({ unit, start, stepMs, lines }, colorOf) {
  const top = Math.max(0, ...lines.flatMap(({ values }) => values.map(Number)));
  const grid = { color: colorOf('line'), borderColor: colorOf('edge') };
  const color = colorOf('soft');
  // Sizes get steps that are round in binary units.
  const stepSize = unit.startsWith('bytes') ? 2 ** Math.ceil(Math.log2(Math.max(1, top / 4))) : undefined;
  const isCount = !unit.includes('/') && unit !== 'ms' && unit !== 'cores';
  return {
    animation: false,
    maintainAspectRatio: false,
    interaction: { mode: 'index', intersect: false },
    plugins: {
      legend: { display: false },
      tooltip: {
        callbacks: {
          title: (/** @type {any[]} */ [point]) => moment(point.parsed.x).slice(0, -'.000'.length),
          label: (/** @type {any} */ { dataset, raw }) =>
            ` ${dataset.label}: ${formatValue(raw.y, unit)} ${unit.startsWith('bytes') ? '' : unit}`.trimEnd(),
        },
      },
    },
    scales: {
      x: {
        type: 'linear',
        min: start,
        max: start + stepMs * ((lines[0]?.values.length ?? 2) - 1),
        grid,
        afterBuildTicks: (/** @type {any} */ axis) => (axis.ticks = timeTicks(axis)),
        ticks: { color, maxRotation: 0, callback: (/** @type {number} */ ms) => moment(ms).slice(11, 16) },
      },
      y: {
        min: 0,
        suggestedMax: top > 0 ? undefined : 1,
        grid,
        ticks: {
          color,
          stepSize,
          maxTicksLimit: 6,
          precision: isCount ? 0 : undefined,
          callback: (/** @type {number} */ value) => formatValue(value, unit),
        },
      },
    },
  };
}

class TimeChart extends HTMLElement {
  /** @type {Plot | undefined} */
  plot;
  /** @type {any} */
  #chart;
  #caption = h('header');
  #legend = h('ul.legend');
  #canvas = h('canvas', { role: 'img' });

  connectedCallback() {
    this.replaceChildren(this.#caption, h('div.canvas', this.#canvas), this.#legend);
    this.draw();
  }

  disconnectedCallback() {
    this.#chart?.destroy();
    this.#chart = undefined;
  }

  /** @param {TimeChart} fresh */
  adopt(fresh) {
    this.plot = fresh.plot;
    this.draw();
  }

  async draw() {
    if (!this.plot) return;
    const { title, unit, lines } = this.plot;
    this.#canvas.setAttribute('aria-label', `${title}, in ${unit}, over time`);
    patch(this.#caption, h('h3', title), h('small', unit));
    patch(
      this.#legend,
      lines.map(({ label, values }, at) =>
        h('li', { class: `line${at % COLORS}` }, label, ' ', h('b', formatValue(latestOf(values), unit))),
      ),
    );
    const Chart = await loadLibrary();
    if (this.isConnected) this.#paint(Chart, this.plot);
  }

  /**
   * @param {any} Chart
   * @param {Plot} plot
   */
  #paint(Chart, plot) {
    const style = getComputedStyle(this);
    const colorOf = (/** @type {string} */ name) => style.getPropertyValue(`--${name}`).trim();
    this.#chart ??= new Chart(this.#canvas, { type: 'line', options: optionsOf(plot, colorOf) });
    const { datasets } = this.#chart.data;
    datasets.length = Math.min(datasets.length, plot.lines.length);
    plot.lines.forEach(({ label, values }, at) =>
      Object.assign((datasets[at] ??= {}), {
        label,
        data: values.map((y, point) => ({ x: plot.start + point * plot.stepMs, y })),
        borderColor: colorOf(`line${at % COLORS}`),
        backgroundColor: colorOf(`line${at % COLORS}`),
        borderWidth: 1.5,
        borderDash: at % 2 ? [5, 2] : [],
        // A value between two gaps has no line to show it.
        pointRadius: values.map((_, point) => (values[point - 1] == null && values[point + 1] == null ? 1.5 : 0)),
      }),
    );
    this.#chart.options = optionsOf(plot, colorOf);
    this.#chart.update();
  }
}
customElements.define('time-chart', TimeChart);

matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
  for (const each of document.querySelectorAll('time-chart')) if (each instanceof TimeChart) each.draw();
});

/** @param {Plot} plot */
export const chart = (plot) => Object.assign(new TimeChart(), { plot });
