import type { ShardId } from '../../../broker/core/model.js';
import {
  APPEND_PARTITION,
  APPEND_SESSION,
  APPEND_STREAM,
  APPEND_TICKET,
  FLAG_FOR_OWN,
  FLAG_NO_LOCAL,
  FLAG_ONCE,
  longAt,
  NOTE_LENGTH_SHIFT,
  PUSH_FRONT,
  PUSH_LOG_GROUP,
  PUSH_SEQUENCE,
  PUSH_SHARED_GROUP,
  RUN_COUNT,
  RUN_FLAGS,
  RUN_LENGTH,
  RUN_OFFSET,
  RUN_ORDER,
  RUN_PUBLISHER,
  RUN_PUBLISHER_HASH,
  RUN_TENANT,
  RUN_WORDS,
  setLong,
  versionAt,
} from '../../../broker/topics/messages/run-rows.js';
import { NO_PUBLISHER } from '../../../broker/topics/ports.js';
import { WireViolation } from '../../../wire/violation.js';
import { type AnswerRanges, RANGE_WORDS } from '../../core/links/answer-ranges.js';
import { FRAME, type Frame } from './frames.js';

/*
  Translates between rows and the frames with which runs cross between nodes below feature level 8, during a rolling upgrade.

    run, append     a head of 17 words, and the PUBLISH frames. The publisher is in the `extra` of the frame
    runs, appends   +0 number of runs  +4 unused  +8 for each run its head and the length of its frames  ... the frames of all runs
    appended        pairs of ticket and outcome

  Batches are only read. Numbers of 53 bits take two words, the low one first.
*/

/** Only nodes of version 0.9 read the sender's number of the topic and its generation, to cache their routes. */
const TOPIC = 0;
const GENERATION = 1;
const COUNT = 2;
const VERSION = 3;
const PUBLISHER = 4;
const PUBLISHER_HASH = 10;
const TENANT = 11;
const ORDER = 14;
/** The words of a run. */
const SHARED_GROUP = 5;
const LOG_GROUP = 6;
const SEQUENCE = 7;
/** The words of an append. The last one has `isForOwn` in bit 0, and the length of the note in the higher bits. */
const TICKET = 5;
const STREAM = 6;
const PARTITION = 7;
const SESSION = 8;
const OWN = 12;
const OWN_AND_NOTE = 16;

export const HEAD_WORDS = 17;
const BATCH_HEAD_WORDS = 2;

/** Writes the head of a push row, but for the topic. @returns the publisher as the receiver knows it. */
export function writeRunHead(head: Int32Array, words: Int32Array, at: number, to: ShardId): number {
  writeHead(head, words, at);
  head[SHARED_GROUP] = words[at + PUSH_SHARED_GROUP];
  head[LOG_GROUP] = words[at + PUSH_LOG_GROUP];
  setLong(head, SEQUENCE, longAt(words, at + PUSH_SEQUENCE));
  return words[at + PUSH_FRONT] === to ? words[at + RUN_PUBLISHER] : NO_PUBLISHER;
}

export function writeTopicNumber(head: Int32Array, [topic, generation]: readonly [topic: number, generation: number]): void {
  head[TOPIC] = topic;
  head[GENERATION] = generation;
}

/** Writes the head of an append row. @returns the publisher. */
export function writeAppendHead(head: Int32Array, words: Int32Array, at: number): number {
  const flags = words[at + RUN_FLAGS];
  const session = longAt(words, at + APPEND_SESSION);
  writeHead(head, words, at);
  head[TICKET] = words[at + APPEND_TICKET];
  head[STREAM] = words[at + APPEND_STREAM];
  head[PARTITION] = words[at + APPEND_PARTITION];
  setLong(head, SESSION, (flags & FLAG_ONCE) === 0 ? 0 : session);
  setLong(head, OWN, (flags & FLAG_NO_LOCAL) === 0 ? 0 : session);
  head[OWN_AND_NOTE] = ((flags >>> NOTE_LENGTH_SHIFT) << 1) | ((flags & FLAG_FOR_OWN) === 0 ? 0 : 1);
  return words[at + RUN_PUBLISHER];
}

function writeHead(head: Int32Array, words: Int32Array, at: number): void {
  head.fill(0);
  head[COUNT] = words[at + RUN_COUNT];
  head[VERSION] = versionAt(words, at);
  head[PUBLISHER_HASH] = words[at + RUN_PUBLISHER_HASH];
  head[TENANT] = words[at + RUN_TENANT];
  setLong(head, ORDER, longAt(words, at + RUN_ORDER));
}

export function pairsOf({ words, length }: AnswerRanges): Int32Array {
  const pairs: number[] = [];
  for (let at = 0; at < length; at += RANGE_WORDS) for (let i = 0; i < words[at + 1]; i += 1) pairs.push(words[at] + i, words[at + 2]);
  return Int32Array.from(pairs);
}

export function hasOlderRuns({ kind }: Frame): boolean {
  return kind === FRAME.run || kind === FRAME.append || kind === FRAME.runs || kind === FRAME.appends;
}

/** Returns the rows of such a frame. Their offsets refer to its bytes. @throws WireViolation. */
export function readOlderRuns({ kind, words, at: start, end, extra, to }: Frame): Int32Array {
  const isBatch = kind === FRAME.runs || kind === FRAME.appends;
  const count = isBatch ? words[start >> 2] : 1;
  const stride = HEAD_WORDS + (isBatch ? 1 : 0);
  let head = (start >> 2) + (isBatch ? BATCH_HEAD_WORDS : 0);
  let offset = (head + count * stride) * 4;
  if (!(count > 0 && offset < end)) throw new WireViolation('a run has no head or no frames');
  const rows = new Int32Array(count * RUN_WORDS);
  for (let at = 0; at < rows.length; at += RUN_WORDS, head += stride) {
    const length = isBatch ? words[head + HEAD_WORDS] : end - offset;
    const version = words[head + VERSION];
    if ((version !== 4 && version !== 5) || length <= 0 || words[head + COUNT] <= 0)
      throw new WireViolation('a run has no head or no frames');
    rows[at + RUN_OFFSET] = offset;
    rows[at + RUN_LENGTH] = length;
    rows[at + RUN_COUNT] = words[head + COUNT];
    rows[at + RUN_FLAGS] = version;
    rows[at + RUN_TENANT] = words[head + TENANT];
    rows[at + RUN_PUBLISHER] = isBatch ? words[head + PUBLISHER] : extra;
    rows[at + RUN_PUBLISHER_HASH] = words[head + PUBLISHER_HASH];
    setLong(rows, at + RUN_ORDER, longAt(words, head + ORDER));
    if (kind === FRAME.run || kind === FRAME.runs) readRunHead(rows, at, words, head, to);
    else readAppendHead(rows, at, words, head);
    offset += length;
  }
  if (offset !== end) throw new WireViolation('the runs of a batch do not fill it');
  return rows;
}

function readRunHead(rows: Int32Array, at: number, words: Int32Array, head: number, self: ShardId): void {
  rows[at + PUSH_FRONT] = self;
  rows[at + PUSH_LOG_GROUP] = words[head + LOG_GROUP];
  rows[at + PUSH_SHARED_GROUP] = words[head + SHARED_GROUP];
  setLong(rows, at + PUSH_SEQUENCE, longAt(words, head + SEQUENCE));
}

function readAppendHead(rows: Int32Array, at: number, words: Int32Array, head: number): void {
  const session = longAt(words, head + SESSION);
  const own = longAt(words, head + OWN);
  const ownAndNote = words[head + OWN_AND_NOTE];
  rows[at + RUN_FLAGS] |= (session === 0 ? 0 : FLAG_ONCE) | (own === 0 ? 0 : FLAG_NO_LOCAL) | ((ownAndNote & 1) === 0 ? 0 : FLAG_FOR_OWN);
  rows[at + RUN_FLAGS] |= (ownAndNote >>> 1) << NOTE_LENGTH_SHIFT;
  rows[at + APPEND_TICKET] = words[head + TICKET];
  rows[at + APPEND_STREAM] = words[head + STREAM];
  rows[at + APPEND_PARTITION] = words[head + PARTITION];
  setLong(rows, at + APPEND_SESSION, session === 0 ? own : session);
}
