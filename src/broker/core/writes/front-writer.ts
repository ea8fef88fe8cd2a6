import { lengthOf } from '../../../base/byte-pieces.js';
import type { Random } from '../../../base/random.js';
import type { GroupId } from '../../../journal/ports.js';
import type { Extension, ShardCore } from '../shard-core.js';
import type { WriteKind, WriteResult, Writer } from './ports.js';
import { NO_VALUES, packValues, requestOf, type SentWrite, type WriteAnswer, type WriteRequest } from './requests.js';

/** A request is closed at these limits, which bound the leader's work for it. */
const REQUEST_BYTES_MAX = 2 ** 20;
const REQUEST_WRITES_MAX = 512;
/** Shared values have their own limit, so that a large one does not close the request for the other writes that have it. */
const REQUEST_VALUE_BYTES_MAX = 4 * 2 ** 20;
/** The bytes of postponed writes that one tick sends again, beside the first write. */
const RETRY_BYTES_MAX = 2 ** 20;
const ALWAYS = (): boolean => true;

interface Write<Body, Outcome> {
  readonly line: Line<Body, Outcome>;
  readonly number: number;
  readonly body: Body;
  readonly bytes: number;
  readonly values: readonly Uint8Array[];
  readonly done: (result: WriteResult<Outcome>) => void;
}

/** A line exists while it has writes without a result. */
interface Line<Body, Outcome> {
  readonly group: GroupId;
  readonly key: string;
  /** The writes without a result, oldest first. */
  readonly writes: Set<Write<Body, Outcome>>;
  nextNumber: number;
  /** The writes that wait for a flush or an answer. Those are all of `writes`, unless the line is stalled. */
  inFlight: number;
}

/** Numbers the writes of one kind, and keeps each until it has a result. */
export class FrontWriter<Body, Outcome> implements Writer<Body, Outcome>, Extension {
  /** While this is set, every new write fails. */
  isRefusing = false;
  readonly #core: Pick<ShardCore, 'peers' | 'buffers'>;
  readonly #random: Random;
  readonly #kind: WriteKind<Body, Outcome>;
  readonly #request: WriteRequest<Body, Outcome>;
  readonly #lines = new Map<string, Line<Body, Outcome>>();
  /** Lines with a postponed write. They send only their oldest write, until that has a result. */
  readonly #stalled = new Set<Line<Body, Outcome>>();
  readonly #tickets = new Set<number>();
  #unsent: Write<Body, Outcome>[] = [];
  /** Tells this writer's lines from those of other fronts, and of its predecessors. */
  #id: string | null = null;
  /** A line begins at this count, so its numbers are above those that it had before it was last empty. */
  #added = 0;

  constructor(core: Pick<ShardCore, 'peers' | 'buffers'>, random: Random, kind: WriteKind<Body, Outcome>) {
    this.#core = core;
    this.#random = random;
    this.#kind = kind;
    this.#request = requestOf(kind);
  }

  get isStalled(): boolean {
    return this.#stalled.size > 0;
  }

  get isIdle(): boolean {
    return this.#lines.size === 0;
  }

  add(
    group: GroupId,
    name: string,
    body: Body,
    bytes: number,
    done: (result: WriteResult<Outcome>) => void,
    values: readonly Uint8Array[] = NO_VALUES,
  ): void {
    if (this.isRefusing || !this.#core.peers.isAvailable(group)) {
      this.#report({ body, done }, 'failed');
      return;
    }
    this.#id ??= `${this.#random.nextU32().toString(36)}.${this.#random.nextU32().toString(36)}`;
    this.#added += 1;
    const key = `${this.#id} ${group} ${name}`;
    let line = this.#lines.get(key);
    if (line === undefined) {
      line = { group, key, writes: new Set(), nextNumber: this.#added, inFlight: 0 };
      this.#lines.set(key, line);
    }
    const write = { line, number: line.nextNumber, body, bytes, values, done };
    line.nextNumber += 1;
    line.writes.add(write);
    if (!this.#stalled.has(line)) this.#enqueue(write);
  }

  flush(): void {
    if (this.#unsent.length === 0) return;
    const unsent = this.#unsent;
    this.#unsent = [];
    for (const writes of this.#core.peers.byLeader(unsent, ({ line }) => line.group)) {
      for (let from = 0, to = 0; from < writes.length; from = to) {
        to = endOfRequest(writes, from);
        this.#ask(writes.slice(from, to));
      }
    }
  }

  endTurn(): boolean {
    const hasUnsent = this.#unsent.length > 0;
    this.flush();
    return hasUnsent;
  }

  onTick(): void {
    let bytes = 0;
    for (const line of this.#stalled) {
      if (bytes >= RETRY_BYTES_MAX) break;
      if (line.inFlight > 0) continue;
      const [oldest] = line.writes;
      bytes += oldest.bytes + lengthOf(oldest.values);
      this.#enqueue(oldest);
      // The line moves to the end, so that all lines get their turn.
      this.#stalled.delete(line);
      this.#stalled.add(line);
    }
  }

  /** Fails all writes that have no result yet. */
  abandon(): void {
    const writes = [...this.#lines.values()].flatMap((line) => [...line.writes]);
    for (const ticket of this.#tickets) this.#core.peers.forget(ticket);
    this.#tickets.clear();
    this.#lines.clear();
    this.#stalled.clear();
    this.#unsent = [];
    // The bytes are not released, because a leader on this shard may still read them.
    for (const { done } of writes) done('failed');
  }

  #enqueue(write: Write<Body, Outcome>): void {
    write.line.inFlight += 1;
    this.#unsent.push(write);
  }

  #ask(writes: readonly Write<Body, Outcome>[]): void {
    const { peers } = this.#core;
    let earlierValues: Map<Uint8Array, number> | null = null;
    const sent = writes.map(({ line, number, body, values }): SentWrite<Body> => {
      const [oldest] = line.writes;
      if (values.length === 0) return [line.group, line.key, number, oldest.number, body];
      earlierValues ??= new Map();
      return [line.group, line.key, number, oldest.number, body, packValues(values, earlierValues)];
    });
    let ticket = 0;
    let isAnswered = false;
    const onAnswers = (answers: readonly WriteAnswer<Outcome>[] | null): void => {
      isAnswered = true;
      this.#tickets.delete(ticket);
      for (const [at, write] of writes.entries())
        this.#onAnswer(write, answers?.[at] ?? (peers.isDown(write.line.group) ? 'failed' : 'postponed'));
    };
    ticket = peers.ask(this.#request, writes[0].line.group, sent, onAnswers, ALWAYS);
    if (!isAnswered) this.#tickets.add(ticket);
  }

  #onAnswer(write: Write<Body, Outcome>, answer: WriteAnswer<Outcome>): void {
    const { line } = write;
    line.inFlight -= 1;
    if (answer === 'postponed') {
      this.#stalled.add(line);
      return;
    }
    line.writes.delete(write);
    if (line.writes.size === 0) this.#lines.delete(line.key);
    if (line.inFlight === 0 && this.#stalled.delete(line)) for (const waiting of line.writes) this.#enqueue(waiting);
    this.#report(write, answer);
  }

  #report({ body, done }: Pick<Write<Body, Outcome>, 'body' | 'done'>, result: WriteResult<Outcome>): void {
    if (this.#kind.pooledBytesOf !== undefined) this.#core.buffers.release(this.#kind.pooledBytesOf(body));
    done(result);
  }
}

/** Returns the index after the last write that fits into the request which begins at `from`. The first write always fits. */
function endOfRequest(writes: readonly Pick<Write<unknown, unknown>, 'bytes' | 'values'>[], from: number): number {
  const end = Math.min(writes.length, from + REQUEST_WRITES_MAX);
  let carried: Set<Uint8Array> | null = null;
  let bytes = 0;
  let valueBytes = 0;
  for (let at = from; at < end; at += 1) {
    const valueBytesBefore = valueBytes;
    bytes += writes[at].bytes;
    for (const value of writes[at].values) {
      carried ??= new Set();
      if (!carried.has(value)) valueBytes += value.length;
      carried.add(value);
    }
    const exceedsValues = valueBytes > valueBytesBefore && valueBytes > REQUEST_VALUE_BYTES_MAX;
    if (at > from && (bytes > REQUEST_BYTES_MAX || exceedsValues)) return at;
  }
  return end;
}
