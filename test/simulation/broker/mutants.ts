import type { Mutant } from '../mutants.js';
import type { DamageKind, Fault, StoredFile } from './plan.js';

/*
  Planted bugs, each one change of the compiled broker. They break the five rules of src/ARCHITECTURE.md in ways that are easy to write.
  A simulator that misses one of them would miss the real mistake too.
*/

export interface BrokerMutant extends Mutant {
  /** The rule that it breaks. */
  readonly rule: 1 | 2 | 3 | 4 | 5;
  /** The faults that bring it out. With only these, many seeds find it, so that the search stays short when the broker's timing changes. */
  readonly faults: readonly Fault[];
  /** The damage that brings it out, in a run with `--damage`. */
  readonly damage?: `${StoredFile}:${DamageKind}`;
  /** A text in the kind of finding that it must cause, if it causes others too. */
  readonly finding?: string;
  /** The number of nodes that it needs, if the other bugs of its hunt need no cluster. */
  readonly nodes?: number;
  /** One that finds it with these faults. */
  readonly seed: number;
}

const BROKER = 'src/broker';

export const MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'home depends on the number of shards',
    rule: 1,
    breaks: 'sessions and offsets are looked for in another log group after a start with other shards',
    file: `${BROKER}/core/leadership/ports.js`,
    find: 'encode(key)) & 0x7fff_ffff)',
    replace: 'encode(key)) % 1000 + Math.max(...journal.allGroups.map((id) => journal.ownerOf(id))))',
    faults: ['reshard'],
    seed: 1,
  },
  {
    name: 'packet id kept in memory',
    rule: 1,
    breaks: 'a QoS 2 message that is sent again after a crash is stored again',
    file: `${BROKER}/topics/cursors/received-ids.js`,
    find: 'id.log.table(RECEIVED_TABLE).put(keyOf(id), NOTHING);',
    replace: '',
    faults: ['kill-process'],
    seed: 2,
  },
  {
    name: 'QoS 1 deliveries kept in memory',
    rule: 1,
    breaks: 'an unacknowledged message comes as a new one after an orderly stop',
    file: `${BROKER}/topics/sessions/stored-flights.js`,
    find: 'return session.slot < 0;',
    replace: 'return false;',
    faults: ['restart', 'hop'],
    seed: 4,
  },
  {
    name: 'PUBREL is not resumed',
    rule: 1,
    breaks: 'a client that has sent PUBREC gets no PUBREL after a crash',
    file: `${BROKER}/topics/cursors/flights.js`,
    find: 'delivery === null && state === AWAITS_PUBACK',
    replace: 'delivery === null',
    faults: ['kill-process'],
    seed: 1,
  },
  {
    name: 'collected retained messages kept in memory',
    rule: 1,
    breaks: 'a retained message that was acknowledged before its store had it is gone after a crash',
    file: `${BROKER}/topics/retained/record-references.js`,
    find: 'logged?.retain !== 1',
    replace: 'true',
    faults: ['kill-process'],
    seed: 2,
  },
  {
    name: 'rows of a lost entry survive',
    rule: 2,
    breaks: 'a group that loses records keeps the rows that say it has them',
    file: 'src/journal/log/group.js',
    find: 'this.tables.reopen((name) => HOUSEKEEPING_TABLES.has(name));',
    replace: '',
    faults: ['end-lead'],
    seed: 1,
  },
  {
    name: 'open transactions forgotten with the lead',
    rule: 2,
    breaks: 'a reopened group does not build its transactions again from its rows',
    file: 'src/journal/log/group.js',
    find: 'partition.clearTransactions();',
    replace: 'partition.clearTransactions(); return;',
    faults: ['end-lead'],
    seed: 1,
  },
  {
    name: 'roles outlive their lead',
    rule: 2,
    breaks: 'what features keep in memory is not dropped with a lost entry',
    file: `${BROKER}/core/leadership/leadership.js`,
    find: 'reopen(logs) {',
    replace: 'reopen(logs) { for (const log of logs) for (const { lost } of this.#waiters.get(log)?.splice(0) ?? []) lost(); return;',
    faults: ['end-lead'],
    seed: 1,
  },
  {
    name: 'outbox sends before its commit',
    rule: 3,
    breaks: 'the effect of a message survives a crash that takes its cause back',
    file: `${BROKER}/core/outbox/group-outbox.js`,
    find: 'this.#parts.leads.whenCommitted(this.#log, onCommitted,',
    replace: 'onCommitted(); this.#deliver(line); this.#parts.leads.whenCommitted(this.#log, () => {},',
    faults: ['end-lead'],
    seed: 6,
  },
  {
    name: 'inbox does not remember',
    rule: 3,
    breaks: 'a delivery that is repeated after a crash is applied again',
    file: `${BROKER}/core/outbox/inbox.js`,
    find: 'Math.max(row?.[0] === series ? row[1] : 0, first - 1)',
    replace: 'first - 1',
    faults: ['kill-process'],
    seed: 1,
  },
  {
    name: 'inbox answers before its commit',
    rule: 3,
    breaks: 'the source deletes a message whose effect is then lost',
    file: `${BROKER}/core/outbox/inbox.js`,
    find: 'if (log.isSaved(TABLE, key))',
    replace: 'if (true)',
    faults: ['end-lead'],
    seed: 1,
  },
  {
    name: 'outbox not resumed',
    rule: 3,
    breaks: 'a new lead does not send what the one before it had committed',
    file: `${BROKER}/core/outbox/group-outbox.js`,
    find: 'of this.#table.entries())',
    replace: 'of [])',
    faults: ['kill-process'],
    seed: 1,
  },
  {
    name: 'request not repeated for a new leader',
    rule: 4,
    breaks: 'a request that a dead shard had not answered waits for ever',
    file: `${BROKER}/core/peers/peers.js`,
    find: "leader === shard && message.kind === 'request');",
    replace: "leader === shard && message.kind === 'request' && this.#asked.get(message.ticket).policy !== 'ask-again');",
    faults: ['kill-shard'],
    seed: 9,
  },
  {
    name: 'offsets answered before their commit',
    rule: 4,
    breaks: 'a consumer group is told of an offset that a crash then takes back',
    file: 'src/protocols/kafka/answers/group-offsets.js',
    find: 'coordinator.whenCommitted((isCommitted) =>',
    replace: '((done) => done(true))((isCommitted) =>',
    faults: ['kill-process'],
    seed: 1,
  },
  {
    name: 'deposed holder not fenced',
    rule: 4,
    breaks: 'a home accepts the rows and wills of a holder with an older epoch',
    file: `${BROKER}/topics/homes/holders.js`,
    find: 'return holder !== undefined && holder.front === front && holder.epoch === epoch;',
    replace: 'return true;',
    faults: ['pause-shard'],
    seed: 3,
  },
  {
    name: 'front does not catch up',
    rule: 4,
    breaks: 'a clean subscriber misses the runs that a full link has dropped',
    file: `${BROKER}/topics/pushes/live-pushes.js`,
    find: 'position === undefined || position.isBehind)',
    replace: 'true)',
    faults: ['full-link'],
    seed: 1,
  },
  {
    name: 'offer not stored',
    rule: 5,
    breaks: 'a queue forgets which session it has offered a QoS 2 message to',
    file: `${BROKER}/topics/shared/shared-queue.js`,
    find: 'part.offers.put(sequence, { session: member.session, consumer: member.consumer });',
    replace: ';',
    faults: ['end-lead'],
    seed: 1,
  },
  {
    name: 'filters not read from their rows',
    rule: 5,
    breaks: 'a group indexes nothing after a start until other shards tell it again',
    file: `${BROKER}/topics/filters/indexed-filters.js`,
    find: 'eachInSteps(filterRows(log),',
    replace: 'eachInSteps([],',
    faults: ['kill-shard'],
    seed: 1,
  },
  {
    name: 'streams change in one step',
    rule: 5,
    breaks: 'topics move to a group that has no rows for their filters yet',
    file: `${BROKER}/topics/filters/stream-changes.js`,
    find: 'this.#flush(revision);',
    replace: 'if (versions.hasActive) versions.activate(revision); this.#flush(revision);',
    faults: ['change-stream', 'pause-shard'],
    seed: 11,
  },
  {
    name: 'a sleeping session gets no starts',
    rule: 5,
    breaks: 'a session misses what was published while it slept, if its topics moved meanwhile',
    file: `${BROKER}/topics/homes/home-filters.js`,
    find: 'this.#startAtWants(key, known, stored.progress);',
    replace: '',
    faults: ['change-stream', 'hop'],
    seed: 7,
  },
  {
    name: 'a start forgets the wants of sleeping sessions',
    rule: 5,
    breaks: 'the log groups stop indexing the filters of sessions that slept at the start',
    file: `${BROKER}/topics/homes/session-home.js`,
    find: 'this.filters.loadSleeping(sleep);',
    replace: '',
    faults: ['kill-shard', 'hop'],
    seed: 8,
  },
  {
    name: 'shared indexes are not read',
    rule: 5,
    breaks: 'a session misses the records of a filter that got no index of its own',
    file: `${BROKER}/topics/filters/filter-indexes.js`,
    find: 'const bucket = bucketIn(log, filter);',
    replace: 'const bucket = undefined;',
    faults: ['kill-shard'],
    seed: 4,
  },
];
