import { sessionKey, splitSessionKey } from '../../../base/tenant-names.js';
import type { GroupRole } from '../../../broker/core/leadership/ports.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import type { OutboxKind, OutboxOutcome } from '../../../broker/core/outbox/ports.js';
import type { CoordinatedTransaction } from '../../../broker/topics/groups/ports.js';
import { awaitAll } from '../../../broker/topics/publish/await-all.js';
import type { RecordSource } from '../../../broker/topics/publish/ports.js';
import { groupOfMarks, type Producer, sendMarks } from '../../../broker/topics/publish/transactions.js';
import type { GroupLog, StateTable } from '../../../journal/ports.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { NameOwners } from '../groups/owners.js';
import { forgetPredecessors } from '../groups/predecessors.js';
import type { KafkaContext } from '../route.js';
import { isEnding, readTransaction, storedTransaction, type TopicPartitions, type Transaction, withPartitions } from './transaction.js';

/** The transactional ids of a log group, by sessionKey of tenant-names.ts. */
const TABLE = 'transactional-id';
const OWNER_TABLE = 'transactional-id-owner';
/** Expired ids are looked for this often, or ten times within `kafka.transactional_id_expiration` if that is more often. */
const EXPIRY_EVERY_MS = 600_000;
/** After an outage, a producer gets this long to ask for the outcome of its transaction, or the whole expiration if that is shorter. */
const RETURN_MS = 3_600_000;
/** Epochs have 15 bits; some are left for who is fenced. */
const EPOCH_LAST = 32_700;
/** The groups of one transaction. All are stored again when one is added, and all are told of its end at once. */
const GROUPS_MAX = 1000;
const TWO_TO_20 = 2 ** 20;
/** The answer when the lead of the group has ended. Producers ask again. */
const LEAD_ENDED: ErrorCode = ERROR.coordinatorNotAvailable;

/** Tells a consumer group, named by sessionKey, how a transaction with offsets of it has ended. */
export const SETTLE_OFFSETS: OutboxKind<readonly [group: string, producerId: number, epoch: number, isCommitted: boolean]> = {
  name: 'transaction-offsets',
};

/** What a producer is told. */
export interface GivenProducer extends Producer {
  readonly errorCode: ErrorCode;
}

type Done = (errorCode: ErrorCode) => void;

/**
 * The transaction coordinator of one log group: which producer has each id, and how its transaction goes on. Each step is one entry, which
 * has the id's row and the messages for partitions and consumer groups. Methods name an id by its sessionKey.
 */
export class TransactionalIds implements GroupRole {
  readonly owners: NameOwners;
  readonly #kafka: KafkaContext;
  readonly #log: GroupLog;
  readonly #table: StateTable;
  readonly #hasRoom: () => boolean;
  /** The transactions that are open, or whose markers are on their way. */
  readonly #live = new Map<string, Transaction>();
  /** Format 8 stored a decision before it told anybody. The first tick tells these. */
  readonly #untold: string[] = [];
  /** Requests that wait for the markers of an id. */
  readonly #waiting = new Map<string, Done[]>();
  /** Null until the first tick. */
  #expireAtMs: number | null = null;
  #hasEnded = false;

  /** @param hasRoom says whether a new id may be added. */
  constructor(kafka: KafkaContext, log: GroupLog, hasRoom: () => boolean) {
    this.#kafka = kafka;
    this.#log = log;
    this.#table = log.table(TABLE);
    this.#hasRoom = hasRoom;
    this.owners = new NameOwners(kafka.broker, log.table(OWNER_TABLE), (key) => this.#table.get(key) !== undefined);
    for (const [key, stored] of this.#table.entries()) {
      const transaction = readTransaction(stored);
      if (isEnding(transaction)) this.#untold.push(key);
      if (transaction.phase === 'Ongoing' || isEnding(transaction)) this.#live.set(key, transaction);
    }
    this.forgetPredecessors();
  }

  end(): void {
    this.#hasEnded = true;
    this.owners.end();
    // An answer may let a connection go on with its next request, which needs the next lead.
    this.#kafka.broker.later(() => {
      for (const key of [...this.#waiting.keys()]) this.#wake(key, LEAD_ENDED);
    });
  }

  get size(): number {
    return this.#table.size;
  }

  find(key: string): Transaction | null {
    const live = this.#live.get(key);
    if (live !== undefined) return live;
    const stored = this.#table.get(key);
    return stored === undefined ? null : readTransaction(stored);
  }

  idsOf(tenant: string): string[] {
    const ids = Array.from(this.#table.entries(), ([key]) => splitSessionKey(key));
    return ids.filter((id) => id.tenant === tenant).map(({ clientId }) => clientId);
  }

  *open(): Iterable<CoordinatedTransaction> {
    for (const [key, { producerId, epoch, phase, startedMs, timeoutMs }] of this.#live) {
      const { tenant, clientId: transactionalId } = splitSessionKey(key);
      yield { tenant, transactionalId, producerId, epoch, state: phase, startedAtMs: startedMs, timeoutMs };
    }
  }

  /** A producer takes the id: whoever had it before is fenced, and what it left open is aborted. @param current whom it takes itself for (KIP-360). */
  init(key: string, timeoutMs: number, current: Producer | null, done: (given: GivenProducer) => void): void {
    const { nowMs, leadership } = this.#kafka.broker;
    const known = this.find(key);
    const again: Done = (fault) => (fault === ERROR.none ? this.init(key, timeoutMs, current, done) : done(refused(fault)));
    const isLate = known !== null && current !== null && isOfLastEpoch(known, current);
    if (known === null && !this.#hasRoom()) done(refused(ERROR.coordinatorNotAvailable));
    else if (known !== null && isEnding(known)) this.#whenOver(key, again);
    else if (known !== null && current !== null && !isLate && !isOf(known, current)) done(refused(ERROR.producerFenced));
    else if (known !== null && known.phase === 'Ongoing') {
      this.#fence(key, known);
      this.#whenOver(key, again);
    } else {
      const isNew = known === null || known.epoch >= EPOCH_LAST;
      const producerId = isNew ? newProducerId(this.#kafka) : known.producerId;
      const epoch = isNew ? 0 : known.epoch + (isLate ? 0 : 1);
      // Who does not say whom it takes itself for is somebody new: the one before must not get its epoch.
      const lastEpoch = isNew || current === null ? -1 : isLate ? known.lastEpoch : known.epoch;
      this.#put(key, { producerId, epoch, lastEpoch, timeoutMs, phase: 'Empty', topics: [], groups: [], startedMs: -1, usedMs: nowMs });
      leadership.whenCommitted(
        this.#log,
        () => done({ errorCode: ERROR.none, producerId, epoch }),
        () => done(refused(LEAD_ENDED)),
      );
    }
  }

  /** What is written to them belongs to the transaction from now on. */
  addPartitions(key: string, producer: Producer, topics: TopicPartitions, done: Done): void {
    const { broker } = this.#kafka;
    const { journal, leadership, outbox } = broker;
    const partitions = this.#sourcesOf(key, topics);
    // The producer asks again and again, which must not fill an outbox that cannot drain.
    const isHeldUp = !outbox.hasRoom(this.#log) || partitions.some((source) => outbox.isStalled(this.#log, groupOfMarks(journal, source)));
    let fault = this.#add(key, producer, topics, []);
    if (fault !== ERROR.none || isHeldUp) {
      done(fault || ERROR.concurrentTransactions);
      return;
    }
    const { awaitMore, end } = awaitAll(() => done(fault));
    const expect = (): ((outcome: OutboxOutcome) => void) => {
      const arrived = awaitMore();
      return (outcome) => {
        if (outcome !== 'delivered') fault = ERROR.concurrentTransactions;
        arrived();
      };
    };
    sendMarks(broker, this.#log, 'begin', producer, partitions, expect);
    leadership.whenCommitted(this.#log, end, () => {
      fault = LEAD_ENDED;
      end();
    });
  }

  /** Offsets that the group commits with it count when it does. */
  addGroup(key: string, producer: Producer, groupId: string, done: Done): void {
    const { journal, leadership, outbox } = this.#kafka.broker;
    const fault = this.#add(key, producer, [], [groupId]);
    if (fault !== ERROR.none) {
      done(fault);
      return;
    }
    const home = homeOf(journal, sessionKey(splitSessionKey(key).tenant, groupId));
    // The end of the transaction before must reach the consumer group first, or it would settle the new offsets.
    const { awaitMore, end } = awaitAll(() => {
      if (this.#hasEnded) done(LEAD_ENDED);
      else done(outbox.isStalled(this.#log, home) ? ERROR.concurrentTransactions : ERROR.none);
    });
    outbox.whenSettled(this.#log, awaitMore());
    leadership.whenCommitted(this.#log, end, end);
  }

  /** Whether the producer's transaction is open, and has the group in it. */
  faultOfGroup(key: string, producer: Producer, groupId: string): ErrorCode {
    const known = this.find(key);
    const fault = faultOf(known, producer);
    if (fault !== ERROR.none) return fault;
    return known?.phase === 'Ongoing' && known.groups.includes(groupId) ? ERROR.none : ERROR.invalidTxnState;
  }

  endTransaction(key: string, producer: Producer, isCommitted: boolean, done: Done): void {
    const known = this.find(key);
    const fault = faultOf(known, producer);
    if (known === null || fault !== ERROR.none) done(fault);
    else if (known.phase === 'Ongoing') {
      this.#decide(key, { ...known, phase: isCommitted ? 'PrepareCommit' : 'PrepareAbort' });
      this.#whenOver(key, done);
    } else if (known.phase === (isCommitted ? 'PrepareCommit' : 'PrepareAbort')) this.#whenOver(key, done);
    else done(known.phase === (isCommitted ? 'CompleteCommit' : 'CompleteAbort') ? ERROR.none : ERROR.invalidTxnState);
  }

  /**
   * Ends the transaction as KIP-890 does, with a new epoch. So no late batch can enter the next transaction, and a producer whose transaction
   * has timed out learns its epoch by aborting.
   */
  endWithNewEpoch(key: string, producer: Producer, isCommitted: boolean, done: (given: GivenProducer) => void): void {
    const known = this.find(key);
    const tell = (): void => {
      const { producerId, epoch } = readTransaction(this.#table.get(key) as Uint8Array); // The row has the next producer id already.
      const answer: Done = (errorCode) => done(errorCode === ERROR.none ? { errorCode, producerId, epoch } : refused(errorCode));
      if (this.#live.has(key)) this.#whenOver(key, answer);
      else answer(ERROR.none);
    };
    const fault = faultOf(known, producer);
    if (known !== null && known.phase !== 'Empty' && known.phase !== 'Ongoing' && isOfLastEpoch(known, producer)) {
      if (known.phase.endsWith('Commit') === isCommitted) tell();
      else done(refused(ERROR.invalidTxnState));
    } else if (known === null || fault !== ERROR.none) done(refused(fault));
    else if (isEnding(known)) done(refused(ERROR.concurrentTransactions));
    else if (isCommitted && known.phase !== 'Ongoing') done(refused(ERROR.invalidTxnState));
    else {
      this.#endEpoch(key, known, isCommitted ? 'PrepareCommit' : 'PrepareAbort');
      tell();
    }
  }

  forgetPredecessors(): void {
    forgetPredecessors(this.#kafka.broker.tenants, this.#log, 'transactional-ids', (isMeant) => this.forgetTenants(isMeant));
  }

  /** Removes the ids of deleted tenants. Their open transactions need no markers, because their topics are deleted too. */
  forgetTenants(isGone: (tenant: string) => boolean): void {
    for (const [key] of [...this.#table.entries()]) {
      if (!isGone(splitSessionKey(key).tenant)) continue;
      this.#table.delete(key);
      this.#live.delete(key);
      this.#wake(key, ERROR.invalidProducerIdMapping);
    }
  }

  onTick(nowMs: number): void {
    for (const key of this.#untold.splice(0)) {
      const transaction = this.#live.get(key);
      if (transaction !== undefined) this.#decide(key, transaction);
    }
    for (const [key, transaction] of this.#live)
      if (transaction.phase === 'Ongoing' && transaction.startedMs + transaction.timeoutMs <= nowMs) this.#fence(key, transaction);
    const unusedMsMax = this.#kafka.node.settings.transactionalIdExpirationMs;
    this.#expireAtMs ??= nowMs + Math.min(RETURN_MS, unusedMsMax);
    if (nowMs < this.#expireAtMs) return;
    this.#expireAtMs = nowMs + Math.min(EXPIRY_EVERY_MS, unusedMsMax / 10);
    for (const [key, stored] of [...this.#table.entries()])
      if (!this.#live.has(key) && readTransaction(stored).usedMs < nowMs - unusedMsMax) this.#table.delete(key);
    this.owners.sweep();
  }

  #add(key: string, producer: Producer, topics: TopicPartitions, groups: readonly string[]): ErrorCode {
    const { nowMs } = this.#kafka.broker;
    const known = this.find(key);
    const fault = faultOf(known, producer);
    if (known === null || fault !== ERROR.none) return fault;
    if (isEnding(known)) return ERROR.concurrentTransactions;
    const isNew = known.phase !== 'Ongoing';
    const allGroups = [...new Set([...(isNew ? [] : known.groups), ...groups])];
    if (groups.length > 0 && allGroups.length > GROUPS_MAX) return ERROR.invalidRequest;
    this.#put(key, {
      ...known,
      phase: 'Ongoing',
      usedMs: nowMs,
      startedMs: isNew ? nowMs : known.startedMs,
      topics: withPartitions(isNew ? [] : known.topics, topics),
      groups: allGroups,
    });
    return ERROR.none;
  }

  /** Its producer is not heard any more, and what it left open is aborted. */
  #fence(key: string, transaction: Transaction): void {
    this.#endEpoch(key, transaction, 'PrepareAbort');
  }

  #endEpoch(key: string, transaction: Transaction, phase: 'PrepareCommit' | 'PrepareAbort'): void {
    const { epoch } = transaction;
    this.#decide(key, { ...transaction, epoch: epoch + 1, lastEpoch: epoch, lastProducerId: undefined, phase });
  }

  /**
   * The row says at once that the transaction is complete, because its markers cannot be lost any more. In memory it stays prepared until
   * they have arrived, or have to wait for room on a disk.
   */
  #decide(key: string, prepared: Transaction): void {
    const { broker } = this.#kafka;
    const { journal, leadership, outbox, nowMs } = broker;
    const { producerId, epoch, topics, groups } = prepared;
    const isCommitted = prepared.phase === 'PrepareCommit';
    const next = epoch > EPOCH_LAST ? { producerId: newProducerId(this.#kafka), epoch: 0, lastProducerId: producerId } : {};
    this.#put(key, {
      ...prepared,
      ...next,
      phase: isCommitted ? 'CompleteCommit' : 'CompleteAbort',
      topics: [],
      groups: [],
      usedMs: nowMs,
    });
    this.#live.set(key, prepared);
    const { awaitMore, end } = awaitAll(() => {
      if (this.#hasEnded || this.#live.get(key) !== prepared) return; // Or its tenant was deleted.
      this.#live.delete(key);
      this.#wake(key, ERROR.none);
    });
    sendMarks(broker, this.#log, isCommitted ? 'commit' : 'abort', prepared, this.#sourcesOf(key, topics), awaitMore);
    for (const groupId of groups) {
      const group = sessionKey(splitSessionKey(key).tenant, groupId);
      outbox.send(this.#log, homeOf(journal, group), SETTLE_OFFSETS, [group, producerId, epoch, isCommitted], awaitMore());
    }
    leadership.whenCommitted(this.#log, end, end);
  }

  /** Partitions of deleted topics are left out. */
  #sourcesOf(key: string, named: TopicPartitions): RecordSource[] {
    const { topics } = this.#kafka;
    const { tenant } = splitSessionKey(key);
    const sources: RecordSource[] = [];
    for (const [name, partitions] of named) {
      const topic = topics.find(tenant, name);
      for (const partition of partitions) {
        const target = topic === null || partition >= topic.partitionCount ? null : topics.logOf(tenant, topic, partition);
        if (topic !== null && target !== null) sources.push({ tenant, target, topics: topic.records });
      }
    }
    return sources;
  }

  #wake(key: string, errorCode: ErrorCode): void {
    const waiting = this.#waiting.get(key) ?? [];
    this.#waiting.delete(key);
    for (const done of waiting) done(errorCode);
  }

  #whenOver(key: string, done: Done): void {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) this.#waiting.set(key, [done]);
    else waiting.push(done);
  }

  #put(key: string, transaction: Transaction): void {
    this.#table.put(key, storedTransaction(transaction));
    if (transaction.phase === 'Ongoing') this.#live.set(key, transaction);
    else this.#live.delete(key);
  }
}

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

function isOfLastEpoch({ producerId, lastProducerId = producerId, lastEpoch }: Transaction, producer: Producer): boolean {
  return producer.producerId === lastProducerId && producer.epoch === lastEpoch && lastEpoch >= 0;
}

function faultOf(known: Transaction | null, { producerId, epoch }: Producer): ErrorCode {
  if (known === null || known.producerId !== producerId) return ERROR.invalidProducerIdMapping;
  return known.epoch === epoch ? ERROR.none : ERROR.producerFenced;
}
