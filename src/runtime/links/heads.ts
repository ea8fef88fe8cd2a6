import { assert } from '../../base/assert.js';
import type { AppendRequest, ForwardedRun } from '../../broker/topics/ports.js';
import { newAppendRequest, newForwardedRun } from '../../broker/topics/ports.js';
import type { SpaceId } from '../../transport/ports.js';
import {
  APPEND_IS_FOR_OWN,
  APPEND_OWN,
  APPEND_PARTITION,
  APPEND_SESSION,
  APPEND_STREAM,
  APPEND_TICKET,
  HEAD_BYTES,
  HEAD_COUNT,
  HEAD_ORDER,
  HEAD_PUBLISHER,
  HEAD_PUBLISHER_HASH,
  HEAD_TENANT,
  HEAD_VERSION,
  headVersionWord,
  longAt,
  RUN_GENERATION,
  RUN_LOG_GROUP,
  RUN_SEQUENCE,
  RUN_SHARED_GROUP,
  RUN_TOPIC,
  setLong,
  shiftOfHead,
  versionOfHead,
} from './envelope.js';

/* Writes and reads the heads of RUN and APPEND (envelope.ts). */

type Frames = Pick<ForwardedRun, keyof ForwardedRun & keyof AppendRequest>;

export function writeRunHead(head: Int32Array, run: ForwardedRun): void {
  writeFramesHead(head, run);
  head[RUN_TOPIC] = run.topic;
  head[RUN_GENERATION] = run.generation;
  head[RUN_SHARED_GROUP] = run.sharedGroup;
  head[RUN_LOG_GROUP] = run.logGroup;
  setLong(head, RUN_SEQUENCE, run.sequence);
}

export function writeAppendHead(head: Int32Array, request: AppendRequest): void {
  writeFramesHead(head, request);
  head[APPEND_TICKET] = request.ticket;
  head[APPEND_STREAM] = request.stream;
  head[APPEND_PARTITION] = request.partition;
  setLong(head, APPEND_SESSION, request.session);
  setLong(head, APPEND_OWN, request.own);
  head[APPEND_IS_FOR_OWN] = (request.noteLength << 1) | (request.isForOwn ? 1 : 0);
}

function writeFramesHead(head: Int32Array, frames: Frames): void {
  head[HEAD_COUNT] = frames.count;
  head[HEAD_VERSION] = headVersionWord(frames.version, 0);
  head[HEAD_PUBLISHER] = frames.publisher;
  head[HEAD_PUBLISHER_HASH] = frames.publisherHash;
  head[HEAD_TENANT] = frames.tenant;
  setLong(head, HEAD_ORDER, frames.orderUs);
}

/** One object serves all runs, and one all appends: a result is good until the next call. `offset` and `length` include the head. */
export class HeadReader {
  readonly #run: ForwardedRun = newForwardedRun();
  readonly #request: AppendRequest = newAppendRequest();

  readRun(words: Int32Array, offset: number, length: number, space: SpaceId, bytes: Uint8Array): ForwardedRun {
    const run = this.#run;
    const word = offset >> 2;
    readFrames(run, words, offset, length, space, bytes);
    run.topic = words[word + RUN_TOPIC];
    run.generation = words[word + RUN_GENERATION];
    run.sharedGroup = words[word + RUN_SHARED_GROUP];
    run.logGroup = words[word + RUN_LOG_GROUP];
    run.sequence = longAt(words, word + RUN_SEQUENCE);
    return run;
  }

  readAppend(words: Int32Array, offset: number, length: number, space: SpaceId, bytes: Uint8Array): AppendRequest {
    const request = this.#request;
    const word = offset >> 2;
    readFrames(request, words, offset, length, space, bytes);
    request.ticket = words[word + APPEND_TICKET];
    request.stream = words[word + APPEND_STREAM];
    request.partition = words[word + APPEND_PARTITION];
    request.session = longAt(words, word + APPEND_SESSION);
    request.own = longAt(words, word + APPEND_OWN);
    request.isForOwn = (words[word + APPEND_IS_FOR_OWN] & 1) === 1;
    request.noteLength = words[word + APPEND_IS_FOR_OWN] >>> 1;
    return request;
  }
}

function readFrames(target: Frames, words: Int32Array, offset: number, length: number, space: SpaceId, bytes: Uint8Array): void {
  assert(length >= HEAD_BYTES, 'frames have a head');
  const word = offset >> 2;
  const versionWord = words[word + HEAD_VERSION];
  const head = HEAD_BYTES + shiftOfHead(versionWord);
  target.count = words[word + HEAD_COUNT];
  target.version = versionOfHead(versionWord);
  target.publisher = words[word + HEAD_PUBLISHER];
  target.publisherHash = words[word + HEAD_PUBLISHER_HASH];
  target.tenant = words[word + HEAD_TENANT];
  target.orderUs = longAt(words, word + HEAD_ORDER);
  target.space = space;
  target.bytes = bytes;
  target.offset = offset + head;
  target.length = length - head;
}
