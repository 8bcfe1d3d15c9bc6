// Braid, Apache-2.0.
//
// The graph of the flow view: which topics, rules, connectors and external systems there are, what feeds what, and the
// column of each.

/**
 * @typedef {{ kind: 'topic' | 'mqtt' | 'rule' | 'connector' | 'system', name: string, column: number,
 *   status?: import('../lib/status.js').Status, total?: number }} Box `total` counts the messages that have passed a rule or connector.
 * @typedef {{ boxes: Box[], edges: [from: Box, to: Box][] }} Graph
 * @typedef {{ name: string, state: string, passed: number, from: string[],
 *   targets: { kind: Box['kind'], name: string }[] }} Rule
 * @typedef {{ name: string, type: string, direction: string, state: string, messages: number,
 *   settings: Record<string, string> }} Connector
 */

/** @param {string} [text] */
const namesIn = (text = '') =>
  text
    .split(',')
    .map((each) => each.trim())
    .filter(Boolean);
/** @param {string} pattern */
const withStars = (pattern) => pattern.replace(/\$\{[^}]*\}/g, '*');

/** Names the other end of a connector. A URL gives only its host, because its path may be a secret. @param {Connector} it */
function systemOf({ type, settings }) {
  const { url, host, bucket, servers, brokers, path } = settings;
  const place = url?.match(/:\/\/(?:[^/]*@)?([^/?]+)/)?.[1] ?? host ?? bucket ?? servers ?? brokers ?? path;
  return place ? `${type} · ${withStars(place)}` : type;
}

/**
 * Puts each box to the right of all that feed it. An edge that closes a loop is passed over.
 * @param {Graph} graph
 */
function assignColumns({ boxes, edges }) {
  /** @type {Set<Box>} */
  const placed = new Set();
  /** @type {Map<Box, Box[]>} */
  const feeders = new Map(boxes.map((box) => [box, []]));
  for (const [from, to] of edges) feeders.get(to)?.push(from);
  /** @type {(box: Box) => number} */
  function place(box) {
    if (placed.has(box)) return box.column;
    placed.add(box);
    box.column = -1;
    return (box.column = Math.max(-1, ...(feeders.get(box) ?? []).map(place)) + 1);
  }
  boxes.forEach(place);
}

/**
 * @param {Rule[]} rules
 * @param {Connector[]} connectors
 * @param {(name: string) => Promise<?string>} findStorage It returns the topic that stores an MQTT topic or filter.
 * @returns {Promise<Graph>}
 */
export async function buildGraph(rules, connectors, findStorage) {
  /** @type {Map<string, Box>} */
  const boxes = new Map();
  /** @type {Graph['edges']} */
  const edges = [];
  /** @type {(kind: Box['kind'], name: string, owner?: string) => Box} */
  function boxOf(kind, name, owner = '') {
    const key = JSON.stringify([kind, name, owner]);
    const box = boxes.get(key) ?? { kind, name, column: 0 };
    boxes.set(key, box);
    return box;
  }

  for (const it of connectors) {
    const { name, settings } = it;
    const own = Object.assign(boxOf('connector', name), { status: it, total: it.messages });
    if (it.direction === 'sink') {
      for (const topic of [...namesIn(settings['from.topics']), ...namesIn(settings['from.pattern'])])
        edges.push([boxOf('topic', topic), own]);
      for (const filter of namesIn(settings['from.names'])) edges.push([boxOf('mqtt', filter), own]);
      edges.push([own, boxOf('system', systemOf(it), name)]);
    } else {
      edges.push([boxOf('system', systemOf(it), name), own]);
      if (settings['to.topic']) edges.push([own, boxOf('topic', withStars(settings['to.topic']))]);
      if (settings['to.name']) edges.push([own, boxOf('mqtt', withStars(settings['to.name']))]);
    }
  }
  for (const it of rules) {
    const own = Object.assign(boxOf('rule', it.name), { status: it, total: it.passed });
    for (const origin of it.from) {
      const topic = origin.replace(/^\$topic\//, '');
      const isTopic = topic !== origin || (await findStorage(origin)) === origin;
      edges.push([isTopic ? boxOf('topic', topic) : boxOf('mqtt', origin), own]);
    }
    for (const { kind, name } of it.targets) edges.push([own, boxOf(kind, name)]);
  }
  // What is published to an MQTT topic goes on into the topic that stores it.
  for (const box of new Set(edges.map(([, to]) => to).filter(({ kind }) => kind === 'mqtt'))) {
    const topic = await findStorage(box.name);
    if (topic) edges.push([box, boxOf('topic', topic)]);
  }
  const graph = { boxes: [...boxes.values()], edges };
  assignColumns(graph);
  return graph;
}
