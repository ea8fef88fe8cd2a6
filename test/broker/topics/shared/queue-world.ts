import assert from 'node:assert/strict';
import { SILENT_LOGGER } from '../../../../src/base/logger.js';
import type { SeededRandom } from '../../../../src/base/random.js';
import type { ShardId } from '../../../../src/broker/core/model.js';
import type { SharedGiven, SharedQueueHost, SharedQueueOrder, SharedStrategy } from '../../../../src/broker/topics/shared/ports.js';
import { SharedQueues } from '../../../../src/broker/topics/shared/shared-queues.js';
import { FakeGroupLog } from './fake-group-log.js';

export const KEY = '$share/g/jobs';
const FILTER = 'jobs';
/** The owner of the queue is shard 0; members are on both. */
// Two shards: this is a model of one owner and one other shard, and no broker runs.
const SHARDS = 2;

/** A message as it was published. The record's number is its index in `QueueWorld.published`. */
export interface Published {
  readonly qos: 1 | 2;
  isQueued: boolean;
  /** Sessions that saw it, once for each time it was new to them. */
  readonly seenBy: Session[];
  acknowledged: number;
  /** QoS 2 that ended with a session: nobody else may get it. */
  isDropped: boolean;
}

/** What a shard keeps of a client: the model of protocols/mqtt/shared. */
export interface Session {
  readonly shard: ShardId;
  readonly isDurable: boolean;
  readonly qos: 1 | 2;
  member: number;
  isOnline: boolean;
  hasEnded: boolean;
  /** Sent and not acknowledged. */
  readonly inHand: Map<number, readonly [group: number, sequence: number]>;
  /** QoS 2: its rows are written with the next commit of its shard, and before that it is not sent. */
  readonly opening: Map<number, readonly [group: number, sequence: number]>;
  /** QoS 2 that are its own: in its rows. */
  readonly own: Map<number, readonly [group: number, sequence: number]>;
  /** Outbox messages that its next save carries. */
  readonly unsaved: Note[];
}

/** What a session's home tells the queue through its outbox. */
type Note = (owner: SharedQueues) => void;

interface Line {
  settledRanges: number[];
  finished: number;
  released: number[];
}

/** One queue with members on two shards, messages that are late, and crashes. All that happens is chosen by the test. */
export class QueueWorld {
  readonly published: Published[] = [];
  readonly sessions: Session[] = [];
  readonly logs: readonly FakeGroupLog[];
  readonly toMembers: SharedGiven[][] = Array.from({ length: SHARDS }, () => []);
  readonly toOwner: SharedQueueOrder[][] = Array.from({ length: SHARDS }, () => []);
  nowMs = 1000;
  /** The QoS 2 messages that the queue has counted as `in-doubt`. */
  inDoubt = 0;
  #owner!: SharedQueues;
  #waiting: ((lost: readonly number[]) => void)[] = [];
  readonly #strategy: SharedStrategy;
  readonly #window: number;
  readonly #memberLast: number[] = new Array<number>(SHARDS).fill(0);
  #ticketLast = 0;
  /** The committed notes of all homes. The first `#applied` have reached the owner, which has not committed their effect yet. */
  readonly #outbox: Note[] = [];
  #applied = 0;
  readonly #lines: Map<number, Line>[] = Array.from({ length: SHARDS }, () => new Map());

  constructor(strategy: SharedStrategy, window: number, groups: number) {
    this.#strategy = strategy;
    this.#window = window;
    this.logs = Array.from({ length: groups }, (_, id) => new FakeGroupLog(id, FILTER));
    this.#start();
  }

  #start(): void {
    const filters = {
      indexed: { onWanted: () => {}, onUnwanted: () => {} },
      interest: { add: () => {}, remove: () => {} },
      versions: { groupsOf: () => this.logs.map(({ id }) => id), isEverywhere: () => true },
    };
    const policy = {
      strategy: this.#strategy,
      isDurable: true,
      keepMs: 1e9,
      messagesMax: 1e9,
      bytesMax: 1e12,
      activeMessagesMax: 1e9,
      activeBytesMax: 1e12,
    };
    this.#owner = new SharedQueues({ policies: () => policy, seed: 7, filters, log: SILENT_LOGGER });
    this.#waiting = [];
    this.#owner.host = this.#host();
    for (const log of this.logs) this.#owner.beginLead(log);
  }

  #host(): SharedQueueHost {
    const frame = new Uint8Array(4);
    return {
      makeFrame: () => {
        const log = this.logs.find(({ current }) => current >= 0);
        assert.ok(log !== undefined);
        new DataView(frame.buffer).setUint32(0, log.current);
        const { qos } = this.published[log.current];
        return qos;
      },
      frame,
      takeFrame: () => -1,
      frameOffset: 0,
      frameLength: 4,
      give: (front, given) => this.toMembers[front].push(structuredClone(given)), // As a ring would: what is in it may be used again.
      topicHash: () => Math.imul(frame[3] + 1, 0x9e37_79b1),
      whenCommitted: (_logs, done) => this.#waiting.push(done),
      extend: (_parts, done) => done(),
      recall: ([, uid], _group, ticket) => {
        const session = this.sessions[uid - 1];
        // What was given to it before arrives first.
        for (const message of this.toMembers[session.shard].splice(0)) this.#onMessage(session.shard, message);
        (session.hasEnded ? this.#outbox : session.unsaved).push((owner) => owner.onRecalled(ticket, uid));
      },
      whenFrontsCaughtUp: (_fronts, done) => done(),
      whenHomesServe: (done) => done(),
      takeTicket: () => ++this.#ticketLast,
      nowMs: () => this.nowMs,
      onDropped: (count, why) => {
        assert.equal(why, 'in-doubt');
        this.inDoubt += count;
      },
    };
  }

  publish(random: SeededRandom): void {
    const log = this.logs[random.below(this.logs.length)];
    if (random.below(3) === 0) log.append(null); // Of another filter.
    log.append(this.published.length);
    this.published.push({ qos: random.below(2) === 0 ? 1 : 2, isQueued: false, seenBy: [], acknowledged: 0, isDropped: false });
  }

  /** Turn and commit of the owner: rows and records are durable, and what waited for that goes on. */
  commit(): void {
    this.#owner.turn();
    const queue = this.#owner.find(KEY);
    for (const log of this.logs)
      for (const sequence of log.commit()) {
        // What was published before the queue began goes another way.
        if (!queue?.takes(log.id, sequence)) continue;
        this.published[log.records.get(sequence) ?? -1].isQueued = true;
        queue.note(log.id, sequence, 1, 0);
      }
    this.#outbox.splice(0, this.#applied);
    this.#applied = 0;
    for (const done of this.#waiting.splice(0)) done([]);
  }

  turn(): void {
    this.#owner.turn();
  }

  tick(): void {
    this.nowMs += 1000;
    for (let i = 0; i < 10; i += 1) this.#owner.onTick(this.nowMs);
  }

  join(shard: ShardId, isDurable: boolean, qos: 1 | 2): Session {
    const session: Session = {
      ...{ shard, isDurable, qos, member: 0, isOnline: true, hasEnded: false },
      ...{ inHand: new Map(), opening: new Map(), own: new Map(), unsaved: [] },
    };
    this.sessions.push(session);
    this.#join(session);
    return session;
  }

  #join(session: Session): void {
    this.#memberLast[session.shard] += 1;
    session.member = this.#memberLast[session.shard];
    const { shard, member, isDurable, qos } = session;
    const name = isDurable ? (['client', this.#uidOf(session)] as const) : null;
    const window = session.isOnline ? this.#window : 0;
    this.toOwner[shard].push({ kind: 'shared-join', member, key: KEY, session: name, qos, window, hash: member * 7919 });
  }

  /** One message arrives, on a random way. @returns false if there is none. */
  arrive(random: SeededRandom): boolean {
    if (this.#applied < this.#outbox.length && random.below(3) === 0) {
      this.#outbox[this.#applied](this.#owner);
      this.#applied += 1;
      return true;
    }
    const ways = [...this.toMembers.entries()].flatMap(([shard, queue]) => (queue.length > 0 ? [[shard, true] as const] : []));
    const back = [...this.toOwner.entries()].flatMap(([shard, queue]) => (queue.length > 0 ? [[shard, false] as const] : []));
    const all = [...ways, ...back];
    if (all.length === 0) return false;
    const [shard, isForMembers] = all[random.below(all.length)];
    if (isForMembers) this.#onMessage(shard, this.toMembers[shard].shift());
    else {
      const message = this.toOwner[shard].shift();
      if (message !== undefined) this.#owner.onOrder(shard, message);
    }
    return true;
  }

  #onMessage(shard: ShardId, message: SharedGiven | undefined): void {
    if (message !== undefined) this.#onGiven(shard, message);
  }

  #onGiven(shard: ShardId, { member, groups, sequences, frames }: SharedGiven): void {
    const session = this.#sessionOf(shard, member);
    const view = new DataView(frames.buffer, frames.byteOffset);
    const ids = groups.flatMap(([group, count]) => new Array<number>(count).fill(group));
    for (const [i, sequence] of sequences.entries()) {
      const record = view.getUint32(4 * i);
      const place = [ids[i], sequence] as const;
      if (session === undefined || session.hasEnded || !session.isOnline) {
        this.#lineOf(shard, member).released.push(...place);
        continue;
      }
      const isExactly = this.published[record].qos === 2 && session.qos === 2;
      if (isExactly && session.isDurable) {
        session.opening.set(record, place);
        session.unsaved.push((owner) => owner.onTaken(KEY, ids[i], this.#uidOf(session), [sequence]));
      } else {
        this.#see(session, record);
        session.inHand.set(record, place);
      }
    }
  }

  #see(session: Session, record: number): void {
    this.published[record].seenBy.push(session);
  }

  /** A commit of the shard of members: what is in rows now is sent, and the session's. */
  commitMembers(shard: ShardId): void {
    for (const session of this.sessions) {
      if (session.shard !== shard || session.hasEnded) continue;
      for (const [record, place] of session.opening) {
        session.own.set(record, place);
        this.#see(session, record);
      }
      this.#outbox.push(...session.unsaved.splice(0));
      session.opening.clear();
    }
  }

  /** The client acknowledges one message, or finishes one of QoS 2. */
  acknowledge(session: Session, random: SeededRandom): void {
    if (!session.isOnline) return;
    const all = [...session.inHand.keys(), ...session.own.keys()];
    if (all.length === 0) return;
    const record = all[random.below(all.length)];
    this.published[record].acknowledged += 1;
    const place = session.inHand.get(record);
    if (place !== undefined) this.#lineOf(session.shard, session.member).settledRanges.push(...place, 1);
    else this.#lineOf(session.shard, session.member).finished += 1;
    session.inHand.delete(record);
    session.own.delete(record);
  }

  disconnect(session: Session): void {
    if (!session.isOnline || session.hasEnded) return;
    session.isOnline = false;
    if (!session.isDurable) {
      this.end(session);
      return;
    }
    this.#letGo(session);
    this.#tell(session.shard, { kind: 'shared-window', member: session.member, window: 0 });
  }

  reconnect(session: Session): void {
    if (session.isOnline || session.hasEnded) return;
    session.isOnline = true;
    this.#tell(session.shard, { kind: 'shared-window', member: session.member, window: this.#window });
  }

  end(session: Session): void {
    if (session.hasEnded) return;
    session.isOnline = false;
    session.hasEnded = true;
    this.#letGo(session);
    const line = this.#lineOf(session.shard, session.member);
    for (const record of [...session.opening.keys(), ...session.own.keys()]) this.published[record].isDropped = true;
    line.finished += session.opening.size + session.own.size;
    this.#outbox.push(...session.unsaved.splice(0));
    session.opening.clear();
    session.own.clear();
    this.#tell(session.shard, { kind: 'shared-leave', member: session.member });
  }

  #letGo(session: Session): void {
    const line = this.#lineOf(session.shard, session.member);
    for (const [record, place] of session.inHand) {
      if (this.published[record].qos === 2 && session.qos === 2) {
        line.settledRanges.push(...place, 1);
        this.published[record].isDropped = true;
      } else line.released.push(...place);
    }
    session.inHand.clear();
  }

  /** Everything ends, also what was on the way. What was committed is there again. */
  crash(): void {
    for (const queue of [...this.toMembers, ...this.toOwner]) queue.length = 0;
    for (const lines of this.#lines) lines.clear();
    this.#applied = 0;
    for (const log of this.logs) log.crash();
    this.#start();
    this.#memberLast.fill(0);
    for (const session of this.sessions) session.member = 0;
    for (const session of this.sessions) this.#afterCrash(session);
  }

  /** A shard of members dies. What it had said is heard first; its successor counts members anew. */
  memberDeath(shard: ShardId): void {
    this.toMembers[shard].length = 0;
    for (const message of this.toOwner[shard].splice(0)) this.#owner.onOrder(shard, message);
    this.#lines[shard].clear();
    this.#owner.onFrontLost(shard);
    this.#memberLast[shard] = 0;
    for (const session of this.sessions) if (session.shard === shard) session.member = 0;
    for (const session of this.sessions) if (session.shard === shard) this.#afterCrash(session);
  }

  #afterCrash(session: Session): void {
    for (const record of session.inHand.keys())
      if (this.published[record].qos === 2 && session.qos === 2) this.published[record].isDropped = true;
    session.inHand.clear();
    session.opening.clear();
    session.unsaved.length = 0;
    session.isOnline = false;
    if (!session.isDurable) session.hasEnded = true;
    if (!session.hasEnded) this.#join(session);
  }

  /** End of a turn of a shard of members. */
  flush(shard: ShardId): void {
    const lines = this.#lines[shard];
    for (const [member, line] of lines)
      this.toOwner[shard].push({ kind: 'shared-done', members: [{ member, ...line, settled: [], refused: [] }] });
    lines.clear();
  }

  #tell(shard: ShardId, message: SharedQueueOrder): void {
    this.flush(shard);
    this.toOwner[shard].push(message);
  }

  #uidOf(session: Session): number {
    return this.sessions.indexOf(session) + 1;
  }

  #sessionOf(shard: ShardId, member: number): Session | undefined {
    return this.sessions.find((one) => one.shard === shard && one.member === member);
  }

  #lineOf(shard: ShardId, member: number): Line {
    let line = this.#lines[shard].get(member);
    if (line === undefined) {
      line = { settledRanges: [], finished: 0, released: [] };
      this.#lines[shard].set(member, line);
    }
    return line;
  }

  get waiting(): number {
    const view = this.#owner.view(KEY);
    return view === null ? 0 : view.waiting + view.inHand;
  }
}
