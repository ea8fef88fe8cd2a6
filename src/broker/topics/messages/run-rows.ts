import type { SpaceId } from '../../../transport/ports.js';

/*
  A batch of runs is a table of 32-bit words beside the PUBLISH frames, so that no run needs an object. The same rows travel to the leader
  of a log group, wait there for their commit, and travel on to the subscribers' shards. They also cross between nodes.

    word    0       1       2      3      4       5          6               7, 8   9       10         11            12, 13
    append  offset  length  count  flags  tenant  publisher  publisher hash  order  ticket  stream     partition     session
    push    the same                                                                front   log group  shared group  sequence

  Functions take a row as the index of its first word, and name that `at`.
*/

/** The place of the run's frames in `RunRows.bytes`, and their number. */
export const RUN_OFFSET = 0;
export const RUN_LENGTH = 1;
export const RUN_COUNT = 2;
/** The protocol version and the `FLAG_` bits in the low byte. The rest is the length of the note that ends the run (intake/run-note.ts). */
export const RUN_FLAGS = 3;
/** The number of the tenant's catch-all stream. */
export const RUN_TENANT = 4;
/** The publisher's connection on its own shard, or NO_PUBLISHER. */
export const RUN_PUBLISHER = 5;
/** The hash of the publisher's client identifier, for shared subscriptions; 0 if it is not known. */
export const RUN_PUBLISHER_HASH = 6;
/** The time of arrival (base/arrival-clock.ts); 0 if the run has not passed a log group. */
export const RUN_ORDER = 7;

/** A front numbers the runs that it sends to a leader, which answers with ranges of these numbers. */
export const APPEND_TICKET = 9;
export const APPEND_STREAM = 10;
export const APPEND_PARTITION = 11;
/** The number of the publisher's persistent session, if a flag refers to it. */
export const APPEND_SESSION = 12;

/** The shard of the publisher, or OWN_FRONT if that is the sender. */
export const PUSH_FRONT = 9;
/** The log group of the records, or NOT_LOGGED. */
export const PUSH_LOG_GROUP = 10;
/** NO_GROUP for the subscribers of the topic. Otherwise the receiver's number of a shared subscription, one of whose members gets the run. */
export const PUSH_SHARED_GROUP = 11;
export const PUSH_SEQUENCE = 12;

export const RUN_WORDS = 14;
export const RUN_ROW_BYTES = 56;

export const VERSION_MASK = 0x05;
/** Earlier runs of the connection may be committed later than this one (gather/pushed-marks.ts). Only a single node sets it. */
export const FLAG_FOLLOWS = 0x02;
/** The run has QoS 2, and the log group recognises a repetition by the session and the packet identifier. */
export const FLAG_ONCE = 0x08;
/** The session has a matching subscription with No Local. With the second flag it still gets the run through another one. */
export const FLAG_NO_LOCAL = 0x10;
export const FLAG_FOR_OWN = 0x20;
/** Two bits of a push row count how often a message for a shared subscription was passed on. */
export const PASSES_SHIFT = 6;
export const PASSES_MAX = 3;
export const NOTE_LENGTH_SHIFT = 8;

const WORD = 2 ** 32;
const NO_BYTES = new Uint8Array(0);
const NO_WORDS = new Int32Array(0);

/** Rows, and the memory of their frames. */
export class RunRows {
  words: Int32Array;
  bytes: Uint8Array = NO_BYTES;
  /** The transport's number of that memory. Only receivers set it. */
  space: SpaceId = -1;

  constructor(rows: number) {
    this.words = new Int32Array(rows * RUN_WORDS);
  }

  /** Lets go of the frames, which may be large. */
  forgetFrames(): void {
    this.bytes = NO_BYTES;
  }

  /** Lets go of borrowed rows and their frames. */
  forget(): void {
    this.words = NO_WORDS;
    this.bytes = NO_BYTES;
  }
}

export function versionAt(words: Int32Array, at: number): 4 | 5 {
  return (words[at + RUN_FLAGS] & VERSION_MASK) === 5 ? 5 : 4;
}

/** Writes a safe integer that is not negative into two words, the low one first. */
export function setLong(words: Int32Array, at: number, value: number): void {
  words[at] = value | 0;
  words[at + 1] = (value / WORD) | 0;
}

export function longAt(words: Int32Array, at: number): number {
  return (words[at] >>> 0) + words[at + 1] * WORD;
}
