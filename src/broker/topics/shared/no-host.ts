import type { SharedQueueHost } from './ports.js';

/** The host of the queues until the engine has set the real one. */
export const NO_HOST: SharedQueueHost = {
  makeFrame: () => -1,
  frame: new Uint8Array(0),
  takeFrame: () => -1,
  frameOffset: 0,
  frameLength: 0,
  give: () => {},
  topicHash: () => 0,
  whenCommitted: (_logs, done) => done([]),
  extend: (_parts, done) => done(),
  recall: () => {},
  whenFrontsCaughtUp: (_fronts, done) => done(),
  whenHomesServe: (done) => done(),
  takeTicket: () => 0,
  nowMs: () => 0,
  onDropped: () => {},
};
