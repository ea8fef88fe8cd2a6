import { assert } from '../../../base/assert.js';
import type { ConnectionId, SpaceId } from '../../../transport/ports.js';
import { topicOfFrame } from '../../../wire/frame/frame.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import { findLargeFrame } from '../../../wire/frame/large-frames.js';
import type { Front } from '../../core/peers/ports.js';
import type { Session } from '../clients/session.js';
import { NO_PUBLISHER, NOT_LOGGED, OWN_FRONT } from '../ports.js';
import type { LogPlaces, StoredRun } from './stored-run.js';

/** The bytes are in no space the transport knows: they are copied when a block is built of them. */
export const NO_SPACE = -1;
export const NO_CONNECTION = -1;

/** The run that is being delivered. One per shard, filled anew for each: no allocation per publish. */
export class RunView {
  space: SpaceId = NO_SPACE;
  bytes: Uint8Array = new Uint8Array(0);
  offset = 0;
  length = 0;
  count = 0;
  version: 4 | 5 = 4;
  qos: 0 | 1 | 2 = 0;
  retain: 0 | 1 = 0;
  /** Who published, for No Local; NO_CONNECTION and null if nobody of this shard. */
  connection: ConnectionId = NO_CONNECTION;
  session: Session | null = null;
  /** The shard of the publisher, and its connection there. On this shard the connection may be given by `connection` alone. */
  publisherFront: Front = OWN_FRONT;
  publisher: number = NO_PUBLISHER;
  /** Of the publisher's client identifier, where `session` does not say; 0: nobody asked for it. */
  publisherHash = 0;
  /** Where its records are: the group, and the sequence of the first. NOT_LOGGED and 0 if nowhere. */
  logGroup: number = NOT_LOGGED;
  sequence = 0;
  /** When it came; 0: it is in no log. */
  orderUs = 0;
  /** See FLAG_FOLLOWS. */
  follows = false;
  /** The sequence of an earlier run of its log group that is delivered after it, which no cursor may pass. Infinite if there is none. */
  overtaken: number = Number.POSITIVE_INFINITY;
  /** Its number among the runs that this shard has gathered; 0 if it has not waited. */
  serial = 0;
  #topic: string | null = null;
  #stored: StoredRun | null = null;
  #frames: Uint8Array | null = null;
  #places: LogPlaces | null = null;

  set(space: SpaceId, bytes: Uint8Array, offset: number, length: number, count: number, version: 4 | 5): void {
    assert(count > 0 && length > 0, 'a run has a frame');
    this.space = space;
    this.bytes = bytes;
    this.offset = offset;
    this.length = length;
    this.count = count;
    this.version = version;
    const first = bytes[offset];
    this.qos = ((first >> 1) & 3) as 0 | 1 | 2;
    this.retain = (first & 1) as 0 | 1;
    this.connection = NO_CONNECTION;
    this.session = null;
    this.publisherFront = OWN_FRONT;
    this.publisher = NO_PUBLISHER;
    this.publisherHash = 0;
    this.logGroup = NOT_LOGGED;
    this.sequence = 0;
    this.orderUs = 0;
    this.follows = false;
    this.overtaken = Number.POSITIVE_INFINITY;
    this.serial = 0;
    this.#topic = null;
    this.#stored = null;
    this.#places = null;
    this.#frames = null;
  }

  /** Becomes the same run as another view. */
  assign(other: RunView): void {
    this.space = other.space;
    this.bytes = other.bytes;
    this.offset = other.offset;
    this.length = other.length;
    this.count = other.count;
    this.version = other.version;
    this.qos = other.qos;
    this.retain = other.retain;
    this.connection = other.connection;
    this.session = other.session;
    this.publisherFront = other.publisherFront;
    this.publisher = other.publisher;
    this.publisherHash = other.publisherHash;
    this.logGroup = other.logGroup;
    this.sequence = other.sequence;
    this.orderUs = other.orderUs;
    this.follows = other.follows;
    this.overtaken = other.overtaken;
    this.serial = other.serial;
    this.#topic = other.#topic;
    this.#stored = other.#stored;
    this.#places = other.#places;
    this.#frames = other.#frames;
  }

  /** The topic, decoded once for all who ask. */
  get topic(): string {
    this.#topic ??= topicOfFrame(this.bytes, this.offset);
    return this.#topic;
  }

  get hasLargeFrame(): boolean {
    return findLargeFrame(this.bytes, this.offset, this.length, this.count) >= 0;
  }

  /** A view of the run's bytes that is the same object for all who ask, and is not used for another run. */
  get frames(): Uint8Array {
    this.#frames ??= this.bytes.subarray(this.offset, this.offset + this.length);
    return this.#frames;
  }

  /** A copy that lives on, made once for all who ask. */
  stored(nowMs: number): StoredRun {
    this.#stored ??= storeRun(this.bytes, this.offset, this.length, this.count, this.version, nowMs);
    return this.#stored;
  }

  /** Where its records are, made once; null if nowhere. */
  get places(): LogPlaces | null {
    if (this.logGroup < 0) return null;
    this.#places ??= { group: this.logGroup, sequences: sequencesFrom(this.sequence, this.count) };
    return this.#places;
  }
}

function sequencesFrom(first: number, count: number): Float64Array {
  const sequences = new Float64Array(count);
  for (let i = 0; i < count; i += 1) sequences[i] = first + i;
  return sequences;
}

const view = new PublishView();

/** Copies a run. A frame with an expiry interval must come alone. */
export function storeRun(bytes: Uint8Array, offset: number, length: number, count: number, version: 4 | 5, nowMs: number): StoredRun {
  return describeRun(bytes.slice(offset, offset + length), count, version, nowMs);
}

/** A run in memory that stays as it is. */
export function describeRun(bytes: Uint8Array, count: number, version: 4 | 5, nowMs: number): StoredRun {
  if (version === 4 || count > 1) return { bytes, count, version, receivedAtMs: nowMs, expiresAtMs: 0, expiryOffset: -1, holders: 0 };
  decodePublishProperties(bytes, 0, bytes.length, version, view);
  const expiresAtMs = view.expirySeconds < 0 ? 0 : nowMs + view.expirySeconds * 1000;
  return { bytes, count, version, receivedAtMs: nowMs, expiresAtMs, expiryOffset: view.expiryOffset, holders: 0 };
}
