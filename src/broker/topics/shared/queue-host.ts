import { askAll } from '../../../base/ask-all.js';
import type { GroupId, GroupLog, RecordBatch } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { PUBLISH_DUPLICATE } from '../../../wire/frame/constants.js';
import { behindTopicOf, frameLength, qosOf, topicHashOf, topicOffsetOf } from '../../../wire/frame/frame.js';
import { expiryOffsetOf, hasTopicAlias, readExpiry } from '../../../wire/frame/frame-expiry.js';
import { FrameSink } from '../../../wire/frame/frame-sink.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { Front } from '../../core/peers/ports.js';
import { whenFrontsCaughtUp } from '../catch-up.js';
import type { ShardContext } from '../context.js';
import { addMessage, addPlainRecord, isPlainRecord, readMessage } from '../messages/record.js';
import { DROP_NAMES } from './drop-names.js';
import type { SessionName } from './offers.js';
import { EXPIRED, type MissingPart, type QueueDrop, type SharedGiven, type SharedQueueHost } from './ports.js';
import { GIVEN } from './requests.js';
import { recallOffers, whenHomesServe } from './taking.js';

/** A message with a shorter expiry interval may have expired during a slow commit, and only its record shows that. */
const EXPIRY_SECONDS_MIN = 60;

/** What the queues of shared subscriptions need of their shard: records become frames. */
export class SessionQueueHost implements SharedQueueHost {
  readonly #context: ShardContext;
  readonly #sink = new FrameSink();
  frame: Uint8Array = new Uint8Array(0);
  frameOffset = 0;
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
      if (message.isExpired(nowMs)) return EXPIRED;
      addMessage(sink, batch, message, nowMs);
    }
    return this.#use(sink.bytes, 0, sink.length);
  }

  takeFrame(bytes: Uint8Array, offset: number, version: 4 | 5): number {
    const first = bytes[offset];
    const length = frameLength(bytes, offset);
    if ((first & PUBLISH_DUPLICATE) !== 0 || length >= LARGE_BYTES) return -1;
    if (version === 5) {
      const expirySeconds = readExpiry(bytes, expiryOffsetOf(bytes, offset));
      const isUsable = !hasTopicAlias(bytes, offset) && (expirySeconds < 0 || expirySeconds >= EXPIRY_SECONDS_MIN);
      return isUsable ? this.#use(bytes, offset, length) : -1;
    }
    const sink = this.#sink;
    const topic = topicOffsetOf(bytes, offset);
    const packetId = behindTopicOf(bytes, offset);
    sink.length = 0;
    sink.addPlain(first, bytes, topic, packetId - topic, bytes, packetId + 2, offset + length - packetId - 2);
    return this.#use(sink.bytes, 0, sink.length);
  }

  /** @returns the QoS of the frame. */
  #use(bytes: Uint8Array, offset: number, length: number): number {
    this.frame = bytes;
    this.frameOffset = offset;
    this.frameLength = length;
    return qosOf(bytes[offset]);
  }

  give(front: Front, given: SharedGiven): void {
    this.#context.peers.askFront(GIVEN, front, given);
  }

  topicHash(): number {
    return topicHashOf(this.frame, this.frameOffset);
  }

  whenCommitted(logs: readonly GroupLog[], done: (lost: readonly GroupId[]) => void): void {
    const lost: GroupId[] = [];
    const awaitCommit = (log: GroupLog, settle: () => void): void =>
      this.#context.leadership.whenCommitted(log, settle, () => {
        lost.push(log.id);
        settle();
      });
    askAll(logs, awaitCommit, () => done(lost));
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
    whenFrontsCaughtUp(this.#context.peers, fronts, done);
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

  onDropped(count: number, why: QueueDrop): void {
    this.#context.counts[DROP[DROP_NAMES[why]]] += count;
  }
}
