import { ERROR } from '../../../src/protocols/kafka/error-codes.js';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  DESCRIBE_TRANSACTIONS,
  END_TXN,
  INIT_PRODUCER_ID,
  LIST_TRANSACTIONS,
  TXN_OFFSET_COMMIT,
} from '../../../src/protocols/kafka/messages/transactions.js';
import type { Groups } from './groups.js';
import type { History } from './history.js';
import type { Producer, Producers } from './producers.js';
import { poll } from './side.js';
import type { Partition, Topics } from './topics.js';

const TIMEOUT_MS = 600_000;
/** Later versions of EndTxn and TxnOffsetCommit belong to version 2 of transactions, which these steps do not play. */
const LAST_OF_VERSION_1 = 4;
const UNKNOWN_PRODUCER_ID = 9_000_000_000_000;

interface Holder extends Producer {
  readonly transactionalId: string;
  /** The partitions of its open transaction. */
  added: Partition[];
}

/** The steps of transactional producers, in the first version of the protocol. */
export class Transactions {
  readonly #history: History;
  readonly #topics: Topics;
  readonly #producers: Producers;
  readonly #groups: Groups;
  readonly #ids: readonly string[];
  /** Every producer that had an id, the latest last. The earlier ones are fenced and still try. */
  readonly #holders: Holder[] = [];

  constructor(history: History, topics: Topics, producers: Producers, groups: Groups) {
    this.#history = history;
    this.#topics = topics;
    this.#producers = producers;
    this.#groups = groups;
    this.#ids = ['t1', 't2'].map((name) => history.prefix + name);
  }

  async init(): Promise<void> {
    const { dice } = this.#history;
    const current = this.#holders.length > 0 && dice.chance(40) ? await this.#holder() : null;
    // A producer aborts its transaction before it asks for a new epoch, unless it has lost track of it.
    if (current !== null && dice.chance(85)) await this.#end(current);
    const transactionalId = current?.transactionalId ?? dice.mostly(dice.pick(this.#ids), '');
    const [, described] = await this.#history.onBoth((side) => side.ask(DESCRIBE_TRANSACTIONS, 0, { transactionalIds: [transactionalId] }));
    const [known] = described?.transactionStates ?? [];
    // Apache Kafka lets a fenced producer abort the open transaction of its successor in this way.
    if (current !== null && known?.transactionState === 'Ongoing' && known.producerEpoch !== current.epoch) return;
    this.#history.facts.isInTransaction = known?.transactionState === 'Ongoing' && current !== null;
    const answer = await this.#history.ask(INIT_PRODUCER_ID, dice.version(INIT_PRODUCER_ID), {
      transactionalId,
      transactionTimeoutMs: dice.mostly(TIMEOUT_MS, 0, 900_000, 900_001),
      producerId: current?.producerId ?? -1,
      producerEpoch: current?.epoch ?? dice.mostly(-1, -1, 0),
    });
    if (answer?.errorCode !== ERROR.none) return;
    if (this.#holders.some(({ producerId, epoch }) => producerId === answer.producerId && epoch === answer.producerEpoch)) return;
    this.#holders.push({
      transactionalId,
      producerId: answer.producerId,
      epoch: answer.producerEpoch,
      sent: new Map(),
      written: new Set<string>(),
      added: [],
    });
  }

  /** Writes to a partition, which it usually adds to the transaction first. */
  async produce(): Promise<void> {
    const { dice } = this.#history;
    const holder = await this.#holder();
    if (dice.chance(holder.added.length === 0 ? 90 : 25)) await this.#addPartitions(holder);
    await this.#producers.numbered(holder, holder.added.length > 0 && dice.chance(92) ? dice.pick(holder.added) : this.#topics.partition());
  }

  async commitOffsets(): Promise<void> {
    const { dice } = this.#history;
    const { transactionalId, producerId, epoch: producerEpoch } = await this.#holder();
    const speaker = this.#groups.speaker();
    const request = { transactionalId, producerId, producerEpoch, groupId: speaker.groupId };
    // Apache Kafka remembers only the group's partition of __consumer_offsets, which another group may share. So the group is always added.
    await this.#history.ask(ADD_OFFSETS_TO_TXN, dice.version(ADD_OFFSETS_TO_TXN), request);
    const member = dice.chance(80) ? speaker : {};
    const version = dice.version(TXN_OFFSET_COMMIT, 'memberId' in member ? 3 : 0, LAST_OF_VERSION_1);
    const topics = this.#groups.offsets({ generationIdOrMemberEpoch: -1, ...member });
    const answer = await this.#history.ask(TXN_OFFSET_COMMIT, version, { ...request, ...member, topics });
    this.#groups.noteCommit(speaker.groupId, topics, answer?.topics ?? []);
    if (dice.chance(40)) await this.#groups.fetchOffsets(speaker);
  }

  async end(): Promise<void> {
    await this.#end(await this.#holder());
  }

  async #end(holder: Holder): Promise<void> {
    const { dice } = this.#history;
    const { transactionalId, producerId, epoch: producerEpoch } = holder;
    await this.#history.ask(END_TXN, dice.version(END_TXN, 0, LAST_OF_VERSION_1), {
      transactionalId,
      producerId,
      producerEpoch,
      committed: dice.chance(55),
    });
    holder.added = [];
    for (const each of this.#holders) if (each.transactionalId === transactionalId) each.written.clear();
    // Apache Kafka answers before it has written the markers.
    await this.#history.onBoth((side) =>
      poll(
        () => side.ask(DESCRIBE_TRANSACTIONS, 0, { transactionalIds: [transactionalId] }),
        (answer) => answer?.transactionStates[0].transactionState.startsWith('Prepare') !== true,
      ),
    );
  }

  async describe(): Promise<void> {
    const { dice } = this.#history;
    await this.#history.ask(DESCRIBE_TRANSACTIONS, 0, { transactionalIds: dice.mostly(dice.some(this.#ids), ['']) });
  }

  async list(): Promise<void> {
    const { dice, prefix } = this.#history;
    const request = {
      stateFilters: dice.pick([[], [], ['Ongoing'], ['Empty', 'CompleteCommit', 'CompleteAbort'], ['Dead', 'none']]),
      producerIdFilters: this.#holders.length > 0 && dice.chance(30) ? [dice.pick(this.#holders).producerId] : [],
      durationFilter: dice.mostly(-1, TIMEOUT_MS),
      transactionalIdPattern: dice.pick([null, `${prefix}.1`, 't1', '(']),
    };
    await this.#history.ask(LIST_TRANSACTIONS, dice.version(LIST_TRANSACTIONS), request);
  }

  /** Aborts what is still open. */
  async tearDown(): Promise<void> {
    for (const transactionalId of new Set(this.#holders.map((holder) => holder.transactionalId)))
      await this.#history.onBoth((side) => side.ask(INIT_PRODUCER_ID, 4, { transactionalId, transactionTimeoutMs: TIMEOUT_MS }, 'last'));
  }

  async #addPartitions(holder: Holder): Promise<void> {
    const wanted = this.#topics.partitions();
    const answer = await this.#history.ask(ADD_PARTITIONS_TO_TXN, this.#history.dice.version(ADD_PARTITIONS_TO_TXN), {
      transactions: [],
      v3AndBelowTransactionalId: holder.transactionalId,
      v3AndBelowProducerId: holder.producerId,
      v3AndBelowProducerEpoch: holder.epoch,
      v3AndBelowTopics: wanted.map(({ topic, indexes }) => ({ name: topic.name, partitions: indexes })),
    });
    if (answer?.resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode === ERROR.none)
      holder.added.push(...wanted.flatMap(({ topic, indexes }) => indexes.map((index) => ({ topic, index }))));
  }

  /** Usually the producer that has an id now; else a fenced one, or one that the coordinator never knew. */
  async #holder(): Promise<Holder> {
    const { dice } = this.#history;
    if (this.#holders.length === 0) await this.init();
    const stranger = {
      transactionalId: this.#ids[0],
      producerId: UNKNOWN_PRODUCER_ID,
      epoch: 0,
      sent: new Map(),
      written: new Set<string>(),
      added: [],
    };
    if (this.#holders.length === 0 || dice.chance(2)) return stranger;
    const some = dice.pick(this.#holders);
    const latest = this.#holders.findLast(({ transactionalId }) => transactionalId === some.transactionalId) ?? some;
    return dice.chance(15)
      ? some
      : dice.chance(3)
        ? { ...latest, epoch: latest.epoch + 1, isMadeUp: true, written: new Set<string>(), added: [] }
        : latest;
  }
}
