import * as z from 'zod';
import { HISTORY_SECONDS_MAX, type SeriesAnswer } from '../../../admin/questions/history.js';
import { RATES } from '../../../admin/questions/rates.js';
import type { Clock } from '../../../base/clock.js';
import { callNode, otherNodes } from '../../cluster/member/node-calls.js';
import type { ClusterView } from '../../cluster/member/ports.js';
import { RateHistory } from './rate-history.js';

const COPY_EVERY_MS = 5000;
/** Each request covers several intervals, so that a late or failed one leaves no gap. */
const COPY_SECONDS = 30;
const REPLY = z.object({ body: RATES.answers });

interface Copy {
  readonly history: RateHistory;
  lastSecond: number;
}

/** Keeps a copy of each other node's charts, because a node's own history ends with its process. A copy takes about 500 kB. */
export class PeerHistories {
  readonly #cluster: ClusterView;
  readonly #clock: Clock;
  readonly #copies = new Map<number, Copy>();
  #copiedAtMs: number;

  constructor(cluster: ClusterView, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#copiedAtMs = clock.monotonicMs();
  }

  tick(): void {
    const { plan } = this.#cluster;
    const nowMs = this.#clock.monotonicMs();
    if (plan === null || nowMs - this.#copiedAtMs < COPY_EVERY_MS) return;
    this.#copiedAtMs = nowMs;
    for (const [id, { lastSecond }] of this.#copies) if (nowMs / 1000 - lastSecond > HISTORY_SECONDS_MAX) this.#copies.delete(id);
    for (const { id } of otherNodes(plan)) void this.#copy(id);
  }

  /** Returns the copies by the ids of their nodes. @param lastSecond where this node's own history ends. */
  read(seconds: number, stepSecondsMin: number, lastSecond: number): Map<number, SeriesAnswer> {
    const originMs = this.#clock.nowMs() - this.#clock.monotonicMs();
    return new Map([...this.#copies].map(([id, { history }]) => [id, history.read(seconds, originMs, { lastSecond, stepSecondsMin })]));
  }

  async #copy(id: number): Promise<void> {
    const request = { kind: 'ask', question: RATES.name, ask: { seconds: COPY_SECONDS, step: 1 } };
    const reply = REPLY.safeParse(await callNode(this.#cluster, id, request));
    if (!reply.success) return;
    const series = Object.entries(reply.data.body.series);
    const copy = this.#copies.get(id) ?? { history: new RateHistory(series.map(([name]) => name)), lastSecond: -1 };
    const now = Math.floor(this.#clock.monotonicMs() / 1000);
    // Earlier seconds are never written again: a node that has restarted has nothing for them.
    for (let second = Math.max(copy.lastSecond + 1, now - COPY_SECONDS + 1); second <= now; second += 1)
      copy.history.note(second, Object.fromEntries(series.map(([name, values]) => [name, values.at(second - now - 1)])));
    copy.lastSecond = now;
    this.#copies.set(id, copy);
  }
}
