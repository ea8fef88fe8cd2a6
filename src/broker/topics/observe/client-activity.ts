import type { ActivityLog, OpenConsumer, UsedStream } from '../clients/ports.js';
import { RateCounter } from './rate-counter.js';

/** Streams that are remembered for one connection, in each direction. */
const STREAMS_MAX = 256;
/** Consumer groups, and transactional ids, that are remembered for one connection. */
const NAMES_MAX = 16;
const NAME_LENGTH_MAX = 512;
/** In a full table, names that were not used for this long give way to new ones. */
const STALE_MS = 60_000;
const NO_FILTERS: readonly string[] = [];

export type ActivityKind = 'write-stream' | 'read-stream' | 'use-group' | 'use-transaction' | 'write-exchange' | 'read-queue' | 'publish';

/** One stream, topic, exchange, queue, consumer group or transactional id that a connection uses. */
export interface NameUse {
  target: UsedStream;
  readonly traffic: RateCounter;
}

/** What a connection without a session writes, reads and takes part in. */
export class ClientActivity implements ActivityLog {
  readonly connectedAtMs: number;
  readonly inbound: RateCounter;
  readonly outbound: RateCounter;
  /** See `ActivityLog.usedGroup`. */
  memberName = '';
  refusedRecords = 0;
  /** The QoS of its latest message to an MQTT topic. */
  publishQos: 0 | 1 = 0;
  readonly consumers: Set<OpenConsumer> = new Set();
  readonly #written = new NameTable(STREAMS_MAX);
  readonly #read = new NameTable(STREAMS_MAX);
  readonly #groups = new NameTable(NAMES_MAX);
  readonly #transactions = new NameTable(NAMES_MAX);
  readonly #exchanges = new NameTable(STREAMS_MAX);
  readonly #queues = new NameTable(STREAMS_MAX);
  readonly #topics = new NameTable(STREAMS_MAX);

  constructor(nowMs: number) {
    this.connectedAtMs = nowMs;
    this.inbound = new RateCounter(nowMs);
    this.outbound = new RateCounter(nowMs);
  }

  /** Some names are missing, because a table was full. */
  get isCut(): boolean {
    const tables = [this.#written, this.#read, this.#groups, this.#transactions, this.#exchanges, this.#queues, this.#topics];
    return tables.some(({ isCut }) => isCut);
  }

  wrote(stream: UsedStream, records: number, bytes: number, nowMs: number): void {
    this.inbound.add(records, bytes, nowMs);
    this.#written.note(stream, records, bytes, nowMs);
  }

  refused(stream: UsedStream, records: number, nowMs: number): void {
    this.refusedRecords += records;
    this.#written.note(stream, 0, 0, nowMs);
  }

  read(stream: UsedStream, records: number, bytes: number, nowMs: number): void {
    this.outbound.add(records, bytes, nowMs);
    this.#read.note(stream, records, bytes, nowMs);
  }

  usedGroup(group: string, memberName: string, nowMs: number): void {
    this.memberName = memberName;
    this.#groups.noteName(group, nowMs);
  }

  usedTransaction(transactionalId: string, nowMs: number): void {
    this.#transactions.noteName(transactionalId, nowMs);
  }

  wroteExchange(exchange: string, bytes: number, nowMs: number): void {
    this.inbound.add(1, bytes, nowMs);
    this.#exchanges.noteName(exchange, nowMs, 1, bytes);
  }

  refusedExchange(exchange: string, nowMs: number): void {
    this.refusedRecords += 1;
    this.#exchanges.noteName(exchange, nowMs);
  }

  routedToStream(stream: UsedStream, bytes: number, nowMs: number): void {
    this.#written.note(stream, 1, bytes, nowMs);
  }

  routedToTopic(topic: string, qos: 0 | 1, bytes: number, nowMs: number): void {
    this.publishQos = qos;
    this.#topics.noteName(topic, nowMs, 1, bytes);
  }

  readQueue(queue: string, stream: UsedStream | null, messages: number, bytes: number, nowMs: number): void {
    this.outbound.add(messages, bytes, nowMs);
    this.#queues.noteName(queue, nowMs, messages, bytes);
    if (stream !== null) this.#read.note(stream, messages, bytes, nowMs);
  }

  usesOf(kind: ActivityKind): ReadonlyMap<string, NameUse> {
    switch (kind) {
      case 'write-stream':
        return this.#written.uses;
      case 'read-stream':
        return this.#read.uses;
      case 'use-group':
        return this.#groups.uses;
      case 'use-transaction':
        return this.#transactions.uses;
      case 'write-exchange':
        return this.#exchanges.uses;
      case 'read-queue':
        return this.#queues.uses;
      case 'publish':
        return this.#topics.uses;
    }
  }
}

const NO_USES: ReadonlyMap<string, NameUse> = new Map();

class NameTable {
  isCut = false;
  readonly #namesMax: number;
  /** Made with the first name: most connections use one table or none. */
  #uses: Map<string, NameUse> | null = null;
  #sweptAtMs = 0;

  constructor(namesMax: number) {
    this.#namesMax = namesMax;
  }

  get uses(): ReadonlyMap<string, NameUse> {
    return this.#uses ?? NO_USES;
  }

  noteName(name: string, nowMs: number, messages = 0, bytes = 0): void {
    if (name === '' || name.length > NAME_LENGTH_MAX) return;
    const use = this.#uses?.get(name) ?? this.#add(name, nowMs);
    use?.traffic.add(messages, bytes, nowMs);
  }

  note(target: UsedStream, records: number, bytes: number, nowMs: number): void {
    const use = this.#uses?.get(target.name) ?? this.#add(target.name, nowMs);
    if (use === null) return;
    use.target = target; // The filters of a stream can change.
    use.traffic.add(records, bytes, nowMs);
  }

  /** @returns null if the table is full. */
  #add(name: string, nowMs: number): NameUse | null {
    this.#uses ??= new Map();
    const uses = this.#uses;
    if (uses.size >= this.#namesMax && Math.abs(nowMs - this.#sweptAtMs) >= STALE_MS) {
      this.#sweptAtMs = nowMs;
      for (const [known, { traffic }] of uses) if (nowMs - traffic.lastAtMs >= STALE_MS) uses.delete(known);
    }
    if (uses.size >= this.#namesMax) {
      this.isCut = true;
      return null;
    }
    const use = { target: { name, isInternal: false, filters: NO_FILTERS }, traffic: new RateCounter(nowMs) };
    uses.set(name, use);
    return use;
  }
}
