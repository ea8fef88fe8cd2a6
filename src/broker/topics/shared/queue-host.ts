import type { GroupId, GroupLog, RecordBatch } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { topicHashOf } from '../../../wire/frame/frame.js';
import { FrameSink } from '../../../wire/frame/frame-sink.js';
import type { Front } from '../../core/peers/ports.js';
import type { ShardContext } from '../context.js';
import { addMessage, addPlainRecord, isPlainRecord, readMessage } from '../messages/record.js';
import type { SessionName } from './offers.js';
import type { MissingPart, SharedGiven, SharedQueueHost } from './ports.js';
import { GIVEN } from './requests.js';
import { recallOffers, whenFrontsCaughtUp, whenHomesServe } from './taking.js';

/** What the queues of shared subscriptions need of their shard: records become frames. */
export class SessionQueueHost implements SharedQueueHost {
  readonly #context: ShardContext;
  readonly #sink = new FrameSink();
  frame: Uint8Array = new Uint8Array(0);
  frameLength = 0;

  constructor(context: ShardContext) {
    this.#context = context;
  }

  makeFrame(batch: RecordBatch): number {
    const sink = this.#sink;
    sink.length = 0;
    if (isPlainRecord(batch)) {
      if (!addPlainRecord(sink, batch)) return -1;
    } else {
      const { nowMs } = this.#context;
      const message = readMessage(batch);
      if (message === null) return -1;
      if (message.isExpired(nowMs)) {
        this.#context.counts[DROP.expired] += 1;
        return -1;
      }
      addMessage(sink, batch, message, nowMs);
    }
    this.frame = sink.bytes;
    this.frameLength = sink.length;
    return (sink.bytes[0] >> 1) & 3;
  }

  give(front: Front, given: SharedGiven): void {
    this.#context.peers.askFront(GIVEN, front, given);
  }

  topicHash(): number {
    return topicHashOf(this.frame, 0);
  }

  whenCommitted(logs: readonly GroupLog[], done: (lost: readonly GroupId[]) => void): void {
    const lost: GroupId[] = [];
    let open = logs.length;
    const settle = (): void => {
      open -= 1;
      if (open === 0) done(lost);
    };
    if (open === 0) done(lost);
    for (const log of logs)
      this.#context.leadership.whenCommitted(log, settle, () => {
        lost.push(log.id);
        settle();
      });
  }

  extend(parts: readonly MissingPart[], done: () => void): void {
    const { watches } = this.#context;
    for (const [home, key, group] of parts) watches.extendQueue(home, key, group);
    if (parts.length === 0) done();
    else watches.whenCommitted(done);
  }

  recall(session: SessionName, group: GroupId, ticket: number): void {
    recallOffers(this.#context, session, group, ticket);
  }

  whenFrontsCaughtUp(fronts: readonly Front[], done: () => void): void {
    whenFrontsCaughtUp(this.#context, fronts, done);
  }

  whenHomesServe(done: () => void): void {
    whenHomesServe(this.#context, done);
  }

  takeTicket(): number {
    return this.#context.takeTicket();
  }

  nowMs(): number {
    return this.#context.nowMs;
  }

  onDropped(count: number, why: 'full' | 'forbidden' | 'ended'): void {
    const { counts } = this.#context;
    if (why === 'forbidden') counts[DROP.receiverDenied] += count;
    else if (why === 'ended') counts[DROP.sessionEnded] += count;
    else counts[DROP.queueFull] += count;
  }
}
