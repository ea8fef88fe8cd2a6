import type { Rights, RightsBook } from '../../auth/ports.js';
import { assert } from '../../base/assert.js';
import { isInMemory, joinParts, type OutputPart } from '../../base/file-ranges.js';
import type { Admission, Login } from '../../broker/admission/ports.js';
import { isTurnSpent } from '../../broker/core/turn-budget.js';
import type { Cause } from '../../broker/topics/cause.js';
import { Connection } from '../../broker/topics/clients/connection.js';
import type { ShardContext } from '../../broker/topics/context.js';
import type { CommandSink, ConnectionId } from '../../transport/ports.js';
import { type Client, KnownRights, tenantOf } from './client.js';
import type { RefusedSequences } from './refused-sequences.js';

/** So many requests of a connection may be unanswered; clients have five. Then it is not read on. */
const UNANSWERED_MAX = 64;
/** A request for a direct stream takes some hundred milliseconds, in which librdkafka sends one for each partition every 5 ms. */
const DIRECT_UNANSWERED_MAX = 2048;
/** Memory that the unanswered requests of a connection may take, by their estimates. Then its next request waits. */
const UNANSWERED_BYTES_MAX = 16 * 2 ** 20;
/** After this much output in one turn the next request waits for the transport to say whether the client keeps up. */
const TURN_OUTPUT_BYTES_MAX = 2 ** 20;
/** A longer frame counts in the transport's input budget. It is served at once if it is next, since a copy would cost as much as serving it. */
export const LONG_FRAME_BYTES: number = 128 * 1024;
/** Copying a longer frame fills a turn, so it is decoded in the next. */
const HUGE_FRAME_BYTES = 32 * 2 ** 20;
/** What is still to be written is, for so long. */
const LINGER_MS = 2000;

/** The place of an answer among those of its connection. */
export interface Place {
  /** Undefined: not known yet. Null: the client expects none. */
  bytes: Uint8Array | null | undefined;
  /** The estimated memory of the request and its response. */
  readonly weightBytes: number;
  /** Set while the request waits to be served until all earlier ones are answered. */
  serve: (() => void) | null;
}

/** What the engine does for a connection. */
export interface FrameReader {
  /** Serves the request that lies in `bytes` from `from` to before `to`. */
  serve(connection: KafkaConnection, bytes: Uint8Array, from: number, to: number): void;
  /** The socket is closed, and no request is left to serve. */
  forget(connection: KafkaConnection): void;
  logClosed(connection: KafkaConnection, reason: string): void;
}

/** A producer that the coordinator of its transactional id has confirmed. */
interface ConfirmedProducer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly epoch: number;
  /** The partitions that Produce has added to the transaction of this epoch: the index, a space, the topic. */
  readonly added: Set<string>;
}

/**
 * One connection. Answers leave in the order of the requests, whichever is ready first: clients match them by that.
 * A request that cannot be served now is copied to a queue, and the socket is not read until that queue is empty.
 */
export class KafkaConnection extends Connection implements Client {
  readonly version = 0;
  readonly login: Login;
  /** The next frames are messages of the SASL mechanism, without Kafka's headers. */
  isSaslBare = false;
  /** Of the client. */
  readonly address: string;
  /** The producer id that the coordinator confirmed for a transactional id. It never passes to another transactional id. */
  transactionalProducer: ConfirmedProducer | null = null;
  /** Null until a batch is refused for an unknown partition. */
  refusedSequences: RefusedSequences | null = null;
  /** It has produced to a direct stream. */
  writesDirect = false;
  /** The longest request that it may send; null while it has the limit of a client that must log in first. */
  requestBytesMax: number | null = null;
  /** The client has closed the socket. Its queued requests are still served: a producer with `acks=0` does not wait before it closes. */
  isGone = false;
  readonly #broker: ShardContext;
  readonly #reader: FrameReader;
  readonly #commands: CommandSink;
  readonly #places: Place[] = [];
  readonly #queued: Uint8Array[] = [];
  #unansweredBytes = 0;
  /** Output of the turn that began at `#outputMs`. */
  #outputBytes = 0;
  #outputMs = 0;
  #isHeld = false;
  #isFull = false;
  #isCongested = false;
  #isPaused = false;
  #isScheduled = false;
  readonly #rights = new KnownRights();

  constructor(id: ConnectionId, listener: number, broker: ShardContext, admission: Admission, reader: FrameReader) {
    super(id, listener);
    this.address = broker.access.originOf(id).address;
    this.#broker = broker;
    this.#reader = reader;
    this.#commands = broker.commands;
    this.login = admission.enter(this);
  }

  get protocol(): string {
    return 'kafka';
  }

  override get isOpen(): boolean {
    return !this.isGone;
  }

  get isClosing(): boolean {
    return this.phase === 'closing';
  }

  get tenantName(): string {
    return tenantOf(this.identity);
  }

  rightsBy(book: RightsBook): Rights {
    assert(this.identity !== null, 'who is not let in asks for nothing');
    return this.#rights.of(this.identity, book);
  }

  /** A request came. Its bytes are good during the call alone. */
  onFrame(bytes: Uint8Array, from: number, to: number): void {
    if (this.isClosing) return;
    const isNext = this.#queued.length === 0 && !this.#isHeld && to - from <= HUGE_FRAME_BYTES;
    if (isNext && (to - from > LONG_FRAME_BYTES || (this.#mayServe() && !this.#hasHadItsTurn()))) {
      this.#reader.serve(this, bytes, from, to);
      return;
    }
    this.requeue(bytes, from, to, this.#queued.length);
  }

  /** Queues a request; by default as the next one to be served. */
  requeue(bytes: Uint8Array, from: number, to: number, position = 0): void {
    const { transport } = this.#broker;
    if (to - from > LONG_FRAME_BYTES) transport.inputBudget.hold(to - from);
    // A frame outside the arena has been queued before, and has memory of its own.
    this.#queued.splice(position, 0, bytes === transport.arena ? transport.keepInput(from, to) : bytes.subarray(from, to));
    this.#update();
  }

  /** The output that waits for the client has passed its high mark, or its low mark again. */
  onCongestion(isCongested: boolean): void {
    this.#isCongested = isCongested;
    this.#update();
  }

  /** The socket is closed. */
  onClosed(): void {
    this.isGone = true;
    if (this.isClosing || (this.identity === null && this.#isHeld) || this.#queued.length === 0) this.#forget();
    else this.#update();
  }

  /** Whether the socket is not read for a reason of the broker's. A client that does not read its responses has only itself to blame. */
  get isHeldByBroker(): boolean {
    return this.pauses > 0 && !this.#isCongested && !this.isGone;
  }

  /** Later requests wait from now on until `release`. */
  hold(): void {
    this.#isHeld = true;
    this.#update();
  }

  release(): void {
    this.#isHeld = false;
    this.#update();
  }

  /** A request is being served. @param weightBytes see `Place`. */
  expectAnswer(weightBytes = 0): Place {
    const place: Place = { bytes: undefined, weightBytes, serve: null };
    this.#places.push(place);
    this.#unansweredBytes += weightBytes;
    this.#update();
    return place;
  }

  /** Serves a request only when no earlier one is unanswered. Later requests do not wait for it. */
  serveWhenFirst(place: Place, serve: () => void): void {
    if (place === this.#places[0]) serve();
    else place.serve = serve;
  }

  /** @param parts of the whole frame, good during the call alone; null: no answer is sent. */
  answer(place: Place, parts: readonly OutputPart[] | null): void {
    if (this.isClosing) return;
    if (place !== this.#places[0]) {
      place.bytes = parts === null ? null : joinParts(parts);
      if (parts !== null && place.bytes === null) this.close();
      return;
    }
    this.#send(place, parts);
    for (let next = this.#places.at(0); next?.bytes !== undefined; next = this.#places.at(0))
      this.#send(next, next.bytes === null ? null : [next.bytes]);
    const serve = this.#places.at(0)?.serve ?? null;
    if (serve !== null) this.#broker.later(() => this.isClosing || serve());
    this.#update();
  }

  /** @param reason goes to the log and to `explain`, because Kafka's protocol cannot tell it to the client. */
  close(reason = ''): void {
    if (this.isClosing) return;
    if (reason !== '') this.#reader.logClosed(this, reason);
    if (this.isGone) {
      this.#forget();
      return;
    }
    this.#stop();
    this.#commands.close(this.id, LINGER_MS);
  }

  override end(_cause: Cause, sentence: string): void {
    this.close(sentence);
  }

  #stop(): void {
    this.phase = 'closing';
    this.login.abandon();
    this.#places.length = 0;
    while (this.#dequeue() !== undefined);
  }

  #dequeue(): Uint8Array | undefined {
    const frame = this.#queued.shift();
    if (frame !== undefined && frame.length > LONG_FRAME_BYTES) this.#broker.transport.inputBudget.release(frame.length);
    return frame;
  }

  #forget(): void {
    this.#stop();
    this.#reader.forget(this);
  }

  #send(first: Place, parts: readonly OutputPart[] | null): void {
    this.#places.shift();
    this.#unansweredBytes -= first.weightBytes;
    if (parts === null || this.isGone) return;
    const { commands } = this.#broker.transport;
    if (parts.every(isInMemory)) this.#commands.sendParts(this.id, parts);
    else {
      assert(commands.sendWithFiles !== undefined, 'a Fetch asks for ranges of files only if the transport sends them');
      commands.sendWithFiles(this.id, parts);
    }
    if (this.#outputMs !== this.#broker.nowMs) this.#outputBytes = 0;
    this.#outputMs = this.#broker.nowMs;
    for (const { length } of parts) this.#outputBytes += length;
  }

  #mayServe(): boolean {
    // A long frame does not wait for its client to read, since it keeps its share of the input budget from others.
    if (this.#queued.length > 0 && this.#queued[0].length > LONG_FRAME_BYTES) return !this.#isHeld;
    return !this.#isHeld && (this.isGone || !this.#isCongested) && this.#unansweredBytes < UNANSWERED_BYTES_MAX;
  }

  #hasHadItsTurn(): boolean {
    return (this.#outputBytes > TURN_OUTPUT_BYTES_MAX && this.#outputMs === this.#broker.nowMs) || isTurnSpent(this.#broker);
  }

  /** Pauses or resumes reading, and schedules the queued requests, after any change of what decides that. */
  #update(): void {
    if (this.isClosing) return;
    const mayServe = this.#mayServe();
    const unansweredMax = this.writesDirect ? DIRECT_UNANSWERED_MAX : UNANSWERED_MAX;
    this.#isFull = this.#places.length >= (this.#isFull ? unansweredMax / 2 + 1 : unansweredMax);
    const isPaused = !mayServe || this.#isFull || this.#queued.length > 0;
    if (isPaused !== this.#isPaused && !this.isGone) {
      this.#isPaused = isPaused;
      this.pauses += isPaused ? 1 : -1;
      if (isPaused && this.pauses === 1) this.#commands.pauseReading(this.id);
      else if (this.pauses === 0) this.#commands.resumeReading(this.id);
    }
    if (this.#isScheduled || !mayServe || this.#queued.length === 0) return;
    this.#isScheduled = true;
    this.#broker.later(() => this.#serveQueued());
  }

  #serveQueued(): void {
    do {
      const frame = this.#mayServe() ? this.#dequeue() : undefined;
      if (frame === undefined) break;
      this.#reader.serve(this, frame, 0, frame.length);
    } while (!this.#hasHadItsTurn());
    this.#isScheduled = false;
    if (this.isGone && this.#queued.length === 0) this.close();
    else this.#update();
  }
}
