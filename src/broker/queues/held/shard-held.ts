import type { GroupId, Offset } from '../../../journal/ports.js';
import { answerWhenCommitted } from '../../core/leadership/ports.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import { PacedQueue } from '../../core/turn-budget.js';
import type { PartitionDirectory } from '../../streams/partitions/partition-directory.js';
import type { PartitionAddress, Position } from '../../streams/partitions/ports.js';
import { splitPosition } from '../../streams/partitions/positions.js';
import type { NewRecord } from '../../streams/records/ports.js';
import type { TopicsPort } from '../topics-port.js';
import { DelayedRecords } from './delayed-records.js';
import type { DelayedName, HeldRecords, HoldFault, OutcomeChecker, PreparedName, PreparedRecord, Resolution } from './ports.js';
import { PreparedRecords } from './prepared-records.js';

type RecallOutcome = 'recalled' | 'too-late' | HoldFault;
type ResolveOutcome = 'resolved' | 'mismatch';

const DELAY: RequestKind<readonly [DelayedName, NewRecord], 'stored' | 'no-room'> = { name: 'held-delay', whenLeadEnds: 'unknown' };
const RECALL: RequestKind<DelayedName, RecallOutcome> = { name: 'held-recall', whenLeadEnds: 'ask-again' };
const PREPARE: RequestKind<readonly [PreparedName, NewRecord, checkAfterMs: number], Position | 'no-room'> = {
  name: 'held-prepare',
  whenLeadEnds: 'unknown',
};
const FIND: RequestKind<readonly [tenant: string, number: Offset], PreparedRecord | null> = {
  name: 'held-find',
  whenLeadEnds: 'ask-again',
};
const RESOLVE: RequestKind<readonly [number: Offset, Resolution], ResolveOutcome> = { name: 'held-resolve', whenLeadEnds: 'ask-again' };

/** Both halves of the port of held records on one shard. Every shard must open it before it starts. */
export class ShardHeld implements HeldRecords {
  readonly #directory: PartitionDirectory;

  constructor(directory: PartitionDirectory, topics: TopicsPort, checker: OutcomeChecker) {
    this.#directory = directory;
    const { leadership, journal, extensions } = directory.context;
    const delayed = leadership.add((log) => new DelayedRecords(directory, topics, log), 'on-disk');
    const prepared = leadership.add((log) => new PreparedRecords(directory, topics, log, checker), 'on-disk');
    this.#serve(DELAY, delayed, (role, [name, record]) => {
      if (journal.state !== 'writable') return 'no-room';
      role.add(name, record);
      return 'stored';
    });
    this.#serve(RECALL, delayed, (role, name) => (journal.state === 'writable' ? role.recall(name) : 'no-room'));
    this.#serve(PREPARE, prepared, (role, request) => (journal.state === 'writable' ? role.add(...request) : 'no-room'));
    this.#serve(FIND, prepared, (role, request) => role.find(...request));
    this.#serve(RESOLVE, prepared, (role, request) => role.resolve(...request));
    extensions.push({
      onTick: () => {
        for (const role of delayed.values()) role.onTick();
        for (const role of prepared.values()) role.onTick();
      },
      endTurn: () => false,
    });
  }

  delay(name: DelayedName, record: NewRecord, done: (outcome: 'stored' | HoldFault) => void): void {
    this.#ask(DELAY, name.address, [name, record], done);
  }

  recall(name: DelayedName, done: (outcome: RecallOutcome) => void): void {
    this.#ask(RECALL, name.address, name, done);
  }

  prepare(name: PreparedName, record: NewRecord, checkAfterMs: number, done: (outcome: Position | HoldFault) => void): void {
    this.#ask(PREPARE, name.address, [name, record, checkAfterMs], done);
  }

  findPrepared(tenant: string, position: Position, done: (prepared: PreparedRecord | null) => void): void {
    const { journal, peers } = this.#directory.context;
    const parts = splitPosition(journal, position);
    if (parts?.isPrepared === true) peers.ask(FIND, parts.group, [tenant, parts.number], done);
    else done(null);
  }

  resolve(resolution: Resolution, done: (outcome: ResolveOutcome) => void): void {
    const { journal, peers } = this.#directory.context;
    const parts = splitPosition(journal, resolution.position);
    if (parts?.isPrepared === true) peers.ask(RESOLVE, parts.group, [parts.number, resolution], (outcome) => done(outcome ?? 'mismatch'));
    else done('mismatch');
  }

  #ask<Request, Answer>(
    kind: RequestKind<Request, Answer>,
    address: PartitionAddress,
    request: Request,
    done: (outcome: NoInfer<Answer> | 'unknown') => void,
  ): void {
    this.#directory.context.peers.ask(kind, this.#directory.homeOf(address), request, (answer) => done(answer ?? 'unknown'));
  }

  #serve<Role, Request, Answer>(
    kind: RequestKind<Request, Answer>,
    roles: ReadonlyMap<GroupId, Role>,
    apply: (role: Role, request: Request) => NoInfer<Answer> | 'later',
  ): void {
    const { context } = this.#directory;
    const arrivals = new PacedQueue<readonly [Request, Call<Answer>]>(context, ([request, call]) => {
      const role = roles.get(call.log.id);
      if (!call.isOpen || role === undefined) return;
      const answer = apply(role, request);
      if (answer === 'later') this.#directory.reader.afterTick(() => arrivals.add([request, call]));
      else if (answer === 'no-room') call.answer(answer);
      else answerWhenCommitted(context.leadership, call, answer);
    });
    context.peers.serve(kind, (request, call) => arrivals.add([request, call]));
  }
}
