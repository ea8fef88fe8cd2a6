import { behindTopicOf, frameLength, topicOffsetOf } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import type { Receiver } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import { nextPacketIdAfter } from '../sessions/outbound.js';

/** Receivers of this shard that are looked at. */
export const FOLLOWED_RECEIVERS_MAX = 300;
const PACKET_IDS = 65_535;

/** One of those that should get the message. Times are those of the arrival clock, which all shards share; 0: not yet. */
export interface FollowedReceiver {
  readonly receiver: Receiver<Session>;
  /** The shared subscription that it is a member of; empty: it gets the message on its own account. */
  readonly group: string;
  sentUs: number;
  acknowledgedUs: number;
  /** 0: it was sent with QoS 0, or not yet. */
  packetId: number;
}

const view = new PublishView();

/**
 * A message that an operator follows, on one shard. It is known by its topic and payload: nothing is added to it that clients would see. Of several alike
 * that come at the same time the first counts.
 */
export class FollowedMessage {
  readonly id: number;
  readonly fromMs: number;
  readonly receivers: readonly FollowedReceiver[];
  readonly #bySession: Map<Session, FollowedReceiver[]> = new Map();
  readonly topic: string;
  readonly #topic: Uint8Array;
  readonly #payload: Uint8Array;

  constructor(id: number, fromMs: number, topic: string, payload: Uint8Array, receivers: readonly FollowedReceiver[]) {
    this.id = id;
    this.fromMs = fromMs;
    this.receivers = receivers;
    this.topic = topic;
    this.#topic = Buffer.from(topic);
    this.#payload = payload;
    for (const followed of receivers) {
      const { subscriber } = followed.receiver;
      const known = this.#bySession.get(subscriber);
      if (known === undefined) this.#bySession.set(subscriber, [followed]);
      else known.push(followed);
    }
  }

  /** Which of the frames it is; -1: none. */
  indexIn(bytes: Uint8Array, offset: number, count: number, version: 4 | 5): number {
    let at = offset;
    for (let i = 0; i < count; i += 1) {
      const length = frameLength(bytes, at);
      if (this.#isIn(bytes, at, length, version)) return i;
      at += length;
    }
    return -1;
  }

  /** @param packetId 0: with QoS 0. */
  noteSent(session: Session, packetId: number, nowUs: number): void {
    // A session may get a copy of its own and others as a member of groups: they go out one after another.
    const next = this.#bySession.get(session)?.find(({ sentUs }) => sentUs === 0);
    if (next === undefined) return;
    next.sentUs = nowUs;
    next.packetId = packetId;
  }

  noteAcknowledged(session: Session, firstPacketId: number, count: number, nowUs: number): void {
    for (const followed of this.#bySession.get(session) ?? []) {
      const { packetId, acknowledgedUs } = followed;
      if (packetId === 0 || acknowledgedUs > 0) continue;
      if ((packetId - firstPacketId + PACKET_IDS) % PACKET_IDS < count) followed.acknowledgedUs = nowUs;
    }
  }

  #isIn(bytes: Uint8Array, offset: number, length: number, version: 4 | 5): boolean {
    const from = topicOffsetOf(bytes, offset);
    if (!isEqual(this.#topic, bytes, from, behindTopicOf(bytes, offset))) return false;
    decodePublishProperties(bytes, offset, length, version, view);
    return isEqual(this.#payload, bytes, view.payloadOffset, view.payloadOffset + view.payloadLength);
  }
}

/** The id of frame `index` of a run whose first has `firstId`; 0: QoS 0. */
export function packetIdAt(firstId: number, index: number): number {
  let packetId = firstId;
  if (firstId > 0) for (let i = 0; i < index; i += 1) packetId = nextPacketIdAfter(packetId);
  return packetId;
}

function isEqual(wanted: Uint8Array, bytes: Uint8Array, from: number, to: number): boolean {
  return to - from === wanted.length && Buffer.compare(wanted, bytes.subarray(from, to)) === 0;
}
