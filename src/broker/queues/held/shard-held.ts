import { assert } from '../../../base/assert.js';
import type { GroupId, Offset } from '../../../journal/ports.js';
import { answerWhenCommitted } from '../../core/leadership/ports.js';
import { pagesOfRoles } from '../../core/observed.js';
import type { Call, RequestKind } from '../../core/peers/ports.js';
import { PacedQueue } from '../../core/turn-budget.js';
import type { Writer, Writes } from '../../core/writes/ports.js';
import type { PartitionDirectory } from '../../streams/partitions/partition-directory.js';
import type { Position } from '../../streams/partitions/ports.js';
import { splitPosition } from '../../streams/partitions/positions.js';
import type { NewRecord } from '../../streams/records/ports.js';
import type { TopicsPort } from '../topics-port.js';
import { DelayedRecords } from './delayed-records.js';
import type { DelayedName, HeldRecords, HoldFault, OutcomeChecker, PreparedName, PreparedRecord, Resolution } from './ports.js';
import { PreparedRecords } from './prepared-records.js';

type RecallOutcome = 'recalled' | 'too-late' | HoldFault;
type ResolveOutcome = 'resolved' | 'mismatch';

type DelayRequest = readonly [DelayedName, NewRecord];
type PrepareRequest = readonly [PreparedName, NewRecord, checkAfterMs: number];

const RECALL: RequestKind<DelayedName, RecallOutcome> = { name: 'held-recall', whenLeadEnds: 'ask-again', failsWhenDown: true };
const FIND: RequestKind<readonly [tenant: string, number: Offset], PreparedRecord | null> = {
  name: 'held-find',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};
const RESOLVE: RequestKind<readonly [number: Offset, Resolution], ResolveOutcome> = {
  name: 'held-resolve',
  whenLeadEnds: 'ask-again',
  failsWhenDown: true,
};

/** Both halves of the port of held records on one shard. Every shard must open it before it starts. */
export class ShardHeld implements HeldRecords {
  readonly #directory: PartitionDirectory;
  readonly #writes: Writes;
  readonly #delays: Writer<DelayRequest, never>;
  readonly #prepares: Writer<PrepareRequest, Position | 'no-room'>;

  constructor(directory: PartitionDirectory, topics: TopicsPort, checker: OutcomeChecker, writes: Writes) {
    this.#writes = writes;
    this.#directory = directory;
    const { leadership, journal, extensions, observed } = directory.context;
    const delayed = leadership.add((log) => new DelayedRecords(directory, topics, log), 'on-disk');
    const prepared = leadership.add((log) => new PreparedRecords(directory, topics, log, checker), 'on-disk');
    this.#delays = this.#openWrites<DelayedRecords, DelayRequest, never>(
      'held-delay-writes',
      delayed,
      (role, request) => void role.add(...request),
    );
    this.#prepares = this.#openWrites('held-prepare-writes', prepared, (role, request: PrepareRequest) => role.add(...request));
    this.#serve(RECALL, delayed, (role, name) => (journal.state === 'writable' ? role.recall(name) : 'no-room'));
    this.#serve(FIND, prepared, (role, request) => role.find(...request));
    this.#serve(RESOLVE, prepared, (role, request) => role.resolve(...request));
    observed.delayed.push(() => pagesOfRoles(delayed, (role) => role.list()));
    extensions.push({
      onTick: () => {
        for (const role of delayed.values()) role.onTick();
        for (const role of prepared.values()) role.onTick();
      },
      endTurn: () => false,
    });
  }

  delay(name: DelayedName, record: NewRecord, done: (outcome: 'stored' | HoldFault) => void): void {
    this.#delays.add(this.#directory.homeOf(name.address), '', [name, record], record.value.length, (result) =>
      done(result === 'failed' ? 'unknown' : result),
    );
  }

  recall(name: DelayedName, done: (outcome: RecallOutcome) => void): void {
    this.#directory.context.peers.ask(RECALL, this.#directory.homeOf(name.address), name, (outcome) => done(outcome ?? 'unknown'));
  }

  prepare(name: PreparedName, record: NewRecord, checkAfterMs: number, done: (outcome: Position | HoldFault) => void): void {
    this.#prepares.add(this.#directory.homeOf(name.address), '', [name, record, checkAfterMs], record.value.length, (result) =>
      done(result === 'failed' || result === 'stored' ? 'unknown' : result),
    );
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

  #openWrites<Role, Request, Outcome>(
    name: string,
    roles: ReadonlyMap<GroupId, Role>,
    add: (role: Role, request: Request) => Outcome | undefined,
  ): Writer<Request, Outcome> {
    return this.#writes.open<Request, Outcome>({
      name,
      isPaced: true,
      failsWhenFull: true,
      apply: (request, write) => {
        const role = roles.get(write.log.id);
        assert(role !== undefined, 'the home of a partition is a log group on the disk');
        if (!write.claim()) return;
        const outcome = add(role, request);
        if (outcome !== undefined) write.setOutcome(outcome);
        write.finish();
      },
    });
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
