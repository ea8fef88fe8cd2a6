import type { GroupId } from '../../../journal/ports.js';
import { frameLength } from '../../../wire/frame/frame.js';
import { expiryOffsetOf, readExpiry, writeExpiry } from '../../../wire/frame/frame-expiry.js';
import { LARGE_BYTES } from '../../../wire/frame/large-frames.js';
import type { FrameMemory } from './frame-memory.js';

/** Frames that outlive their turn: one copy, shared by every session that waits for them. */
export interface StoredRun {
  /** The backlog budget may replace a large frame with an equal one that it already holds. */
  bytes: Uint8Array;
  readonly count: number;
  readonly version: 4 | 5;
  readonly receivedAtMs: number;
  /** Milliseconds since the epoch; 0: never. */
  readonly expiresAtMs: number;
  /**
   * Where the 4-byte Message Expiry Interval of the first frame is in `bytes`; -1 if there is none. All frames of a run have the same
   * interval.
   */
  readonly expiryOffset: number;
  /** Where `bytes` are, if that is used again when the last message in it is not wanted any more. */
  readonly memory?: FrameMemory | undefined;
  /** Queue entries and messages in flight that refer to it, as the backlog budget counts them. */
  holders?: number;
}

/** Where the messages of a run are in the log: a sequence for each frame, rising. */
export interface LogPlaces {
  /** Of a message that came from a shared subscription's queue a place (shared/places.ts), which says the group too. */
  readonly group: GroupId;
  readonly sequences: Float64Array;
}

/** The options of a PUBLISH that follow from its matching subscriptions. */
export interface PublishOptions {
  /** Granted. */
  readonly qos: 0 | 1 | 2;
  readonly retainAsPublished: 0 | 1;
  /** Encoded Subscription Identifier properties, null if none. */
  readonly identifiers: Uint8Array | null;
}

/** A run as a class of receivers gets it. Shared by all of them, never changed. */
export interface Delivery {
  readonly run: StoredRun;
  readonly qos: 0 | 1 | 2;
  readonly retain: 0 | 1;
  /** Encoded Subscription Identifier properties, null if none. */
  readonly identifiers: Uint8Array | null;
  /** Null: the log does not have them, or nobody needs to know. */
  readonly log: LogPlaces | null;
  /**
   * Set if the matching subscriptions differ in their identifiers: each message is then sent once for each of these
   * (sessions/send-copies.ts). Versions before 0.12 ignore it in a session that moves to them.
   */
  readonly copies?: readonly PublishOptions[] | undefined;
  /** Marks one of those copies while it is in flight. */
  readonly isCopy?: true;
}

export function secondsLeft({ expiresAtMs }: StoredRun, nowMs: number): number {
  return Math.max(1, Math.ceil((expiresAtMs - nowMs) / 1000));
}

/**
 * Returns the bytes of a run with the expiry interval that is left (MQTT-3.3.2-6), which is at least a second. A single frame is copied
 * if its interval has changed. A longer run is updated in place, because it may be sent frame by frame and would be copied for each.
 * A single large frame is returned unchanged: the protocol writes `secondsLeft` into the head that it builds for each receiver.
 */
export function agedFrame(run: StoredRun, nowMs: number): Uint8Array {
  const { bytes, expiryOffset } = run;
  const seconds = secondsLeft(run, nowMs);
  if (seconds === readExpiry(bytes, expiryOffset)) return bytes;
  if (run.count === 1) {
    if (bytes.length >= LARGE_BYTES) return bytes;
    const copy = new Uint8Array(bytes);
    writeExpiry(copy, expiryOffset, seconds);
    return copy;
  }
  for (let at = 0; at < bytes.length; at += frameLength(bytes, at)) writeExpiry(bytes, expiryOffsetOf(bytes, at), seconds);
  return bytes;
}
