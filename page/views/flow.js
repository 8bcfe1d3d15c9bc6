// Braid, Apache-2.0.
//
// One drawing of how messages flow from topics through rules and connectors to their targets.
import { addressOf, link } from '../lib/address.js';
import { get } from '../lib/api.js';
import { latestOf } from '../lib/chart.js';
import { h, settled } from '../lib/dom.js';
import { readHistory } from '../lib/history.js';
import { live, speedometer } from '../lib/live.js';
import { heading, note, searchField } from '../lib/parts.js';
import { judge } from '../lib/status.js';
import { contains, number, rate } from '../lib/words.js';
import { buildGraph } from './flow_graph.js';

/**
 * @import { Item } from '../lib/history.js'
 * @import { Box, Connector, Graph, Rule } from './flow_graph.js'
 */

const MIN_WIDTH = 184;
const HEIGHT = 52;
const GAP = 44;
const ROW = HEIGHT + 20;
/** This is the width of a letter of a name, whose font is monospaced. */
const LETTER = 7.6;
/** This limits the rules, and also the connectors, in one drawing. */
const MAX_DRAWN = 40;

const TITLES = { topic: 'topic', mqtt: 'filter', rule: 'rule', connector: 'connector', system: 'external' };

/** @param {Box} box */
function addressOfBox({ kind, name }) {
  if (kind === 'system' || name.includes('*') || name.startsWith('$')) return null;
  return kind === 'mqtt' ? addressOf('data', { mqtt: name }) : addressOf(`${kind}s`, { name });
}

/**
 * Returns the position of each box. It stands as near as possible to the row of the first box that feeds it.
 * @param {Graph} graph
 */
function layOut({ boxes, edges }) {
  /** @type {Map<Box, { x: number, y: number, width: number }>} */
  const places = new Map();
  const wishOf = (/** @type {Box} */ box) => {
    const rows = edges.filter(([, to]) => to === box).flatMap(([from]) => places.get(from)?.y ?? []);
    return rows.length > 0 ? Math.min(...rows) : 0;
  };
  for (let column = 0, x = 0; places.size < boxes.length; ++column) {
    const wishes = boxes.filter((box) => box.column === column).map((box) => ({ box, y: wishOf(box) }));
    const width = Math.max(MIN_WIDTH, ...wishes.map(({ box }) => 24 + Math.ceil(LETTER * box.name.length)));
    let free = 0;
    for (const { box, y } of wishes.sort((a, b) => a.y - b.y)) {
      places.set(box, { x, y: Math.max(y, free), width });
      free = Math.max(y, free) + ROW;
    }
    x += width + GAP;
  }
  return places;
}

/**
 * @param {Graph} graph
 * @param {(box: Box) => ?number} rateOf
 */
function draw(graph, rateOf) {
  const places = layOut(graph);
  const placeOf = (/** @type {Box} */ box) => places.get(box) ?? { x: 0, y: 0, width: 0 };
  const rates = new Map(graph.boxes.map((box) => [box, rateOf(box)]));

  /** @param {[Box, Box]} edge */
  function arrow([from, to]) {
    const [x1, y1, x2, y2] = [
      placeOf(from).x + placeOf(from).width,
      placeOf(from).y + HEIGHT / 2,
      placeOf(to).x,
      placeOf(to).y + HEIGHT / 2,
    ];
    const isActive = rates.get(to.total == null ? from : to);
    // An edge that skips a column runs in the gap below its row, where no box is.
    const lane = y1 + ROW / 2;
    const curve =
      to.column - from.column === 1
        ? `C${x1 + 24},${y1} ${x2 - 28},${y2} ${x2},${y2}`
        : `C${x1 + 24},${y1} ${x1 + 16},${lane} ${x1 + 40},${lane} H${x2 - 44} C${x2 - 20},${lane} ${x2 - 28},${y2} ${x2},${y2}`;
    return h('path', { class: isActive && 'active', d: `M${x1},${y1} ${curve} m-6,-4 l6,4 l-6,4` });
  }

  /** @param {Box} box */
  function shape(box) {
    const { kind, name, status } = box;
    const { x, y, width } = placeOf(box);
    const { word, tone } = status ? judge(status) : { word: '', tone: '' };
    const isStill = status && word !== 'running' && word !== 'enabled';
    const figure = isStill ? word : rates.get(box) == null ? '' : `${rate(rates.get(box))}/s`;
    return h(
      'svg:a',
      { href: addressOfBox(box), class: `${kind} ${tone}`, transform: `translate(${x} ${y})` },
      h('title', name),
      h('rect', { width, height: HEIGHT, rx: 8 }),
      h('text.kind', { x: 12, y: 20 }, TITLES[kind]),
      h('text.rate', { x: width - 12, y: 20 }, figure),
      h('text.name', { x: 12, y: 39 }, name),
    );
  }

  const all = [...places.values()];
  const width = Math.max(...all.map((each) => each.x + each.width)) + GAP;
  const height = Math.max(...all.map(({ y }) => y)) + ROW;
  return h(
    'div.flow',
    { tabindex: 0 },
    h('svg', { width, height, viewBox: `-2 -2 ${width} ${height}` }, graph.edges.map(arrow), graph.boxes.map(shape)),
  );
}

/** A disabled extension has nothing to draw. @param {string} url */
const listOf = (url) => get(url).catch((error) => (error.status === 404 ? {} : Promise.reject(error)));

export function flow() {
  const speedOf = speedometer();
  const search = searchField(
    'Find rules and connectors',
    settled(() => drawing.refresh()),
  );

  /** @type {Map<string, ?string>} */
  const storage = new Map();
  /** @param {string} filter */
  async function findStorage(filter) {
    const name = filter.replace(/[*+#]/g, '_');
    if (!storage.has(name)) storage.set(name, (await get('api/v1/mqtt/storage', { name })).topic);
    return storage.get(name) ?? null;
  }

  async function load() {
    const [ruleList, connectorList, history] = await Promise.all([
      listOf('ext/rules/v1/rules?limit=1000'),
      listOf('ext/connect/v1/connectors'),
      readHistory({ scope: 'topics', seconds: 130, limit: 200 }),
    ]);
    const isWanted = (/** @type {Rule | Connector} */ { name }) => contains(name, search.value);
    /** @type {[Rule[], Connector[]]} */
    const [rules, connectors] = [
      ruleList.rules?.filter(isWanted) ?? [],
      connectorList.connectors?.filter(isWanted) ?? [],
    ];
    if (rules.length + connectors.length === 0)
      return note(
        search.value
          ? 'No name matches.'
          : ['There is nothing to draw. Add a ', link('rule', 'rules'), ' or a ', link('connector', 'connectors'), '.'],
      );
    /** @type {Item[]} */
    const busiest = history.items;
    const topicRates = new Map(busiest.map(({ name, series }) => [name, latestOf(series.in)]));
    /** @param {Box} box */
    const rateOf = ({ kind, name, total }) =>
      total != null ? speedOf(`${kind} ${name}`, total) : kind === 'topic' ? (topicRates.get(name) ?? null) : null;
    return [
      draw(await buildGraph(rules.slice(0, MAX_DRAWN), connectors.slice(0, MAX_DRAWN), findStorage), rateOf),
      Math.max(rules.length, connectors.length) > MAX_DRAWN &&
        note(`Only the first ${number(MAX_DRAWN)} rules and connectors are drawn. Find the others by name.`),
    ];
  }

  const drawing = live(load, (/** @type {unknown} */ content) => content);
  return [
    heading('Flow', 'From topics through rules and connectors to their targets, in messages per second.'),
    h('section.panel', h('div.tools', search), drawing),
  ];
}
