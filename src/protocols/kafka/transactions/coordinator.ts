import { assert } from '../../../base/assert.js';
import { sessionKey, splitSessionKey } from '../../../base/tenant-names.js';
import { whenDurable } from '../../../broker/cursors/turn.js';
import { homeOfGroup } from '../../../broker/groups/group-offsets.js';
import type { CoordinatedTransaction } from '../../../broker/groups/ports.js';
import type { StateTable } from '../../../journal/ports.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { SETTLE_OFFSETS } from '../messages/marks.js';
import type { KafkaContext, Route } from '../route.js';
import { type Ask, askAsNode, MARK, markPartitions, type Producer } from './marks.js';
import {
  isEnding,
  type Phase,
  readTransaction,
  storedTransaction,
  type TopicPartitions,
  type Transaction,
  withPartitions,
} from './transaction.js';

/** Where the journal keeps a transactional id (by sessionKey of tenant-names.ts) as it keeps groups. */
const TABLE = 'transactional-id';
/** An id that nobody used for so long is forgotten (transactional.id.expiration.ms). */
const UNUSED_MS_MAX = 7 * 86_400_000;
const EXPIRY_EVERY_MS = 600_000;
/** Epochs have 15 bits; some are left for who is fenced. */
const EPOCH_LAST = 32_700;
/** Of a shard. */
const IDS_MAX = 100_000;
/** The groups of one transaction. All are stored again when one is added, and all are told of its end at once. */
const GROUPS_MAX = 1000;

/** What a producer is told. */
export interface GivenProducer extends Producer {
  readonly errorCode: ErrorCode;
}

/** Transactional ids of this shard: who has each, and how its transaction goes on. */
export class TransactionCoordinator {
  readonly #kafka: KafkaContext;
  readonly #ask: Ask;
  readonly #settleOffsets: Route;
  /** Transactions that are not over, by the key of their id. */
  readonly #live = new Map<string, Transaction>();
  /** Whose partitions and groups are being told how it ended. */
  readonly #telling = new Set<string>();
  readonly #waiting = new Map<string, ((errorCode: ErrorCode) => void)[]>();
  #isLoaded = false;
  #expireAtMs = 0;

  constructor(kafka: KafkaContext, ask: Ask, settleOffsets: Route) {
    this.#kafka = kafka;
    this.#ask = ask;
    this.#settleOffsets = settleOffsets;
  }

  find(tenant: string, id: string): Transaction | null {
    return this.#find(sessionKey(tenant, id));
  }

  /** The transactional ids of a tenant. */
  idsOf(tenant: string): string[] {
    const found: string[] = [];
    for (const table of this.#tables())
      for (const [key] of table.entries()) {
        const { tenant: its, clientId: id } = splitSessionKey(key);
        if (its === tenant) found.push(id);
      }
    return found;
  }

  /** Lists the transactions that have not ended, for operators. */
  *open(): Iterable<CoordinatedTransaction> {
    for (const [key, { producerId, epoch, phase, startedMs, timeoutMs }] of this.#live) {
      const { tenant, clientId: transactionalId } = splitSessionKey(key);
      yield { tenant, transactionalId, producerId, epoch, state: phase, startedAtMs: startedMs, timeoutMs };
    }
  }

  /** A producer takes the id: whoever had it before is fenced, and what it left open is aborted. @param current whom it takes itself for (KIP-360). */
  init(tenant: string, id: string, timeoutMs: number, current: Producer | null, done: (given: GivenProducer) => void): void {
    const key = sessionKey(tenant, id);
    const { nowMs } = this.#kafka.broker;
    const known = this.#find(key);
    const again = (fault: ErrorCode): void =>
      fault === ERROR.none ? this.init(tenant, id, timeoutMs, current, done) : done(refused(fault));
    const isLate = known !== null && current?.producerId === known.producerId && current.epoch === known.lastEpoch;
    if (known === null && this.#tables().reduce((sum, { size }) => sum + size, 0) >= IDS_MAX) done(refused(ERROR.coordinatorNotAvailable));
    else if (known !== null && isEnding(known)) this.#whenOver(key, again);
    else if (known !== null && current !== null && !isLate && !isOf(known, current)) done(refused(ERROR.producerFenced));
    else if (known !== null && known.phase === 'Ongoing') {
      this.#fence(key, known);
      this.#whenOver(key, again);
    } else {
      const next =
        known === null || known.epoch >= EPOCH_LAST ? this.#newProducer() : isLate ? known : { ...known, epoch: known.epoch + 1 };
      const { producerId, epoch } = next;
      // Who does not say whom it takes itself for is somebody new: the one before must not get its epoch.
      const lastEpoch = known === null || current === null || producerId !== known.producerId ? -1 : isLate ? known.lastEpoch : known.epoch;
      this.#put(key, { producerId, epoch, lastEpoch, timeoutMs, phase: 'Empty', topics: [], groups: [], startedMs: -1, usedMs: nowMs });
      whenDurable(this.#kafka.broker, () => done({ errorCode: ERROR.none, producerId, epoch }));
    }
  }

  /** What is written to them belongs to the transaction from now on. */
  addPartitions(tenant: string, id: string, producer: Producer, topics: TopicPartitions, done: (errorCode: ErrorCode) => void): void {
    const fault = this.#add(sessionKey(tenant, id), producer, topics, []);
    if (fault !== ERROR.none) {
      done(fault);
      return;
    }
    // A partition that has begun it waits for its end, which nobody would tell if a crash made this shard forget that there was one.
    whenDurable(this.#kafka.broker, () =>
      markPartitions(this.#kafka, this.#ask, tenant, producer, MARK.begin, topics, (left, isFenced) =>
        done(isFenced ? ERROR.producerFenced : left.length > 0 ? ERROR.concurrentTransactions : ERROR.none),
      ),
    );
  }

  /** Offsets that the group commits with it count when it does. */
  addGroup(tenant: string, id: string, producer: Producer, groupId: string, done: (errorCode: ErrorCode) => void): void {
    const fault = this.#add(sessionKey(tenant, id), producer, [], [groupId]);
    if (fault === ERROR.none) whenDurable(this.#kafka.broker, () => done(fault));
    else done(fault);
  }

  /** Whether the producer's transaction is open, and has the group in it. */
  faultOfGroup(tenant: string, id: string, producer: Producer, groupId: string): ErrorCode {
    const known = this.find(tenant, id);
    const fault = faultOf(known, producer);
    if (fault !== ERROR.none) return fault;
    return known?.phase === 'Ongoing' && known.groups.includes(groupId) ? ERROR.none : ERROR.invalidTxnState;
  }

  end(tenant: string, id: string, producer: Producer, isCommitted: boolean, done: (errorCode: ErrorCode) => void): void {
    const key = sessionKey(tenant, id);
    const known = this.#find(key);
    const fault = faultOf(known, producer);
    if (known === null || fault !== ERROR.none) done(fault);
    else if (known.phase === 'Ongoing') {
      this.#decide(key, { ...known, phase: isCommitted ? 'PrepareCommit' : 'PrepareAbort' });
      this.#whenOver(key, done);
    } else if (known.phase === (isCommitted ? 'PrepareCommit' : 'PrepareAbort')) this.#whenOver(key, done);
    else done(known.phase === (isCommitted ? 'CompleteCommit' : 'CompleteAbort') ? ERROR.none : ERROR.invalidTxnState);
  }

  /** Removes the ids of deleted tenants. Their open transactions need no markers, because their topics are deleted too. */
  forgetTenants(isGone: (tenant: string) => boolean): void {
    for (const table of this.#tables())
      for (const [key] of [...table.entries()]) {
        if (!isGone(splitSessionKey(key).tenant)) continue;
        table.delete(key);
        this.#live.delete(key);
        this.#wake(key, ERROR.invalidProducerIdMapping);
      }
  }

  onTick(nowMs: number): void {
    if (!this.#isLoaded) this.#load();
    for (const [key, transaction] of this.#live) {
      if (isEnding(transaction)) this.#tell(key);
      else if (transaction.startedMs + transaction.timeoutMs <= nowMs) this.#fence(key, transaction);
    }
    if (nowMs < this.#expireAtMs) return;
    this.#expireAtMs = nowMs + EXPIRY_EVERY_MS;
    for (const table of this.#tables())
      for (const [key, stored] of [...table.entries()])
        if (!this.#live.has(key) && readTransaction(stored).usedMs < nowMs - UNUSED_MS_MAX) table.delete(key);
  }

  #load(): void {
    this.#isLoaded = true;
    for (const table of this.#tables())
      for (const [key, stored] of table.entries()) {
        const transaction = readTransaction(stored);
        if (transaction.phase === 'Ongoing' || isEnding(transaction)) this.#live.set(key, transaction);
      }
  }

  #add(key: string, producer: Producer, topics: TopicPartitions, groups: readonly string[]): ErrorCode {
    const { nowMs } = this.#kafka.broker;
    const known = this.#find(key);
    const fault = faultOf(known, producer);
    if (known === null || fault !== ERROR.none) return fault;
    if (isEnding(known)) return ERROR.concurrentTransactions;
    const isNew = known.phase !== 'Ongoing';
    const allGroups = [...new Set([...(isNew ? [] : known.groups), ...groups])];
    if (groups.length > 0 && allGroups.length > GROUPS_MAX) return ERROR.invalidRequest;
    this.#put(key, {
      ...{ ...known, phase: 'Ongoing', usedMs: nowMs, startedMs: isNew ? nowMs : known.startedMs },
      topics: withPartitions(isNew ? [] : known.topics, topics),
      groups: allGroups,
    });
    return ERROR.none;
  }

  /** Its producer is not heard any more, and what it left open is aborted. */
  #fence(key: string, transaction: Transaction): void {
    const { epoch } = transaction;
    this.#decide(key, { ...transaction, epoch: epoch + 1, lastEpoch: epoch, phase: 'PrepareAbort' });
  }

  #decide(key: string, transaction: Transaction): void {
    this.#telling.add(key);
    this.#put(key, { ...transaction, usedMs: this.#kafka.broker.nowMs });
    whenDurable(this.#kafka.broker, () => {
      this.#telling.delete(key);
      this.#tell(key);
    });
  }

  /** Partitions and groups that do not answer, or cannot do it yet, are told again at the next tick. */
  #tell(key: string): void {
    const transaction = this.#live.get(key);
    if (transaction === undefined || !isEnding(transaction) || this.#telling.has(key)) return;
    this.#telling.add(key);
    const { tenant } = splitSessionKey(key);
    const isCommitted = transaction.phase === 'PrepareCommit';
    let open = 1 + transaction.groups.length;
    let topics: TopicPartitions = [];
    const groups: string[] = [];
    const settle = (): void => {
      open -= 1;
      if (open > 0) return;
      this.#telling.delete(key);
      if (this.#live.get(key) !== transaction) return; // Its tenant was deleted.
      if (topics.length > 0 || groups.length > 0) this.#live.set(key, { ...transaction, topics, groups });
      else this.#complete(key, transaction, isCommitted ? 'CompleteCommit' : 'CompleteAbort');
    };
    markPartitions(this.#kafka, this.#ask, tenant, transaction, isCommitted ? MARK.commit : MARK.abort, transaction.topics, (left) => {
      topics = left;
      settle();
    });
    const { producerId, epoch: producerEpoch } = transaction;
    for (const groupId of transaction.groups) {
      const request = { groupId, producerId, producerEpoch, committed: isCommitted };
      askAsNode(this.#kafka, this.#ask, this.#settleOffsets, SETTLE_OFFSETS, tenant, request, (response) => {
        if (response === null) groups.push(groupId);
        settle();
      });
    }
  }

  #complete(key: string, transaction: Transaction, phase: Phase): void {
    this.#put(key, { ...transaction, phase, topics: [], groups: [] });
    this.#wake(key, ERROR.none);
  }

  #wake(key: string, errorCode: ErrorCode): void {
    const waiting = this.#waiting.get(key) ?? [];
    this.#waiting.delete(key);
    for (const done of waiting) done(errorCode);
  }

  #whenOver(key: string, done: (errorCode: ErrorCode) => void): void {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) this.#waiting.set(key, [done]);
    else waiting.push(done);
  }

  #newProducer(): Producer {
    return { producerId: newProducerId(this.#kafka), epoch: 0 };
  }

  #find(key: string): Transaction | null {
    const live = this.#live.get(key);
    if (live !== undefined) return live;
    const stored = this.#tableOf(key).get(key);
    return stored === undefined ? null : readTransaction(stored);
  }

  #put(key: string, transaction: Transaction): void {
    this.#tableOf(key).put(key, storedTransaction(transaction));
    if (transaction.phase === 'Ongoing' || isEnding(transaction)) this.#live.set(key, transaction);
    else this.#live.delete(key);
  }

  #tableOf(key: string): StateTable {
    const { journal } = this.#kafka.broker;
    const home = journal.group(homeOfGroup(journal, key));
    assert(home !== undefined, 'an id is asked about where it is');
    return home.table(TABLE);
  }

  #tables(): StateTable[] {
    return this.#kafka.broker.journal.groups.map((home) => home.table(TABLE));
  }
}

const TWO_TO_20 = 2 ** 20;

/** Random: no two producers of a partition meet within the day that one is remembered. */
export function newProducerId({ broker: { random } }: KafkaContext): number {
  return random.nextU32() * TWO_TO_20 + random.below(TWO_TO_20);
}

function refused(errorCode: ErrorCode): GivenProducer {
  return { errorCode, producerId: -1, epoch: -1 };
}

function isOf({ producerId, epoch }: Transaction, producer: Producer): boolean {
  return producerId === producer.producerId && epoch === producer.epoch;
}

function faultOf(known: Transaction | null, { producerId, epoch }: Producer): ErrorCode {
  if (known === null || known.producerId !== producerId) return ERROR.invalidProducerIdMapping;
  return known.epoch === epoch ? ERROR.none : ERROR.producerFenced;
}
