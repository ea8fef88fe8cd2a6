import { assert } from '../../../base/assert.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import type { Call } from '../peers/ports.js';
import type { ShardCore } from '../shard-core.js';
import { PacedQueue } from '../turn-budget.js';
import type { ArrivedWrite, WriteKind } from './ports.js';
import { NO_VALUES, requestOf, type SentWrite, unpackValues, type WriteAnswer } from './requests.js';
import type { WriteRows } from './write-rows.js';

/** A request whose writes have not all ended. */
interface OpenRequest<Outcome> {
  readonly core: ShardCore;
  readonly rows: ReadonlyMap<GroupId, WriteRows>;
  readonly call: Call<readonly WriteAnswer<Outcome>[]>;
  readonly answers: WriteAnswer<Outcome>[];
  unanswered: number;
}

/** Applies the writes of one kind to the log groups that this shard leads. */
export function serveWrites<Body, Outcome>(core: ShardCore, rows: ReadonlyMap<GroupId, WriteRows>, kind: WriteKind<Body, Outcome>): void {
  const take = (writes: readonly SentWrite<Body>[], call: OpenRequest<Outcome>['call']): void => {
    if (!call.isOpen) return;
    const request: OpenRequest<Outcome> = { core, rows, call, answers: writes.map(() => 'postponed'), unanswered: writes.length };
    const earlierValues: Uint8Array[] = [];
    for (const [index, [group, line, number, oldest, body, sentValues]] of writes.entries()) {
      // Later writes may refer to the values of one that is not applied.
      const values = sentValues === undefined ? NO_VALUES : unpackValues(sentValues, earlierValues);
      // After a split, a repeated request can name log groups that have another leader.
      const log = call.logOf(group);
      if (log === undefined) answerWrite(request, index, 'postponed');
      else {
        const write = new Arrival(request, index, log, line, number, oldest, values);
        if (write.isRepetition) write.repeatAnswer();
        else if (core.journal.state === 'writable') kind.apply(body, write);
        else if (core.journal.state === 'full' && kind.failsWhenFull === true) write.fail();
        else write.postpone();
      }
    }
    // The bodies from another shard share one buffer. This shard's own front still needs its bytes.
    if (call.from !== core.peers.self && kind.pooledBytesOf !== undefined) core.buffers.release(kind.pooledBytesOf(writes[0][4]));
  };
  const paced = new PacedQueue<Parameters<typeof take>>(core, ([writes, call]) => take(writes, call));
  core.peers.serve(requestOf(kind), kind.isPaced ? (writes, call) => paced.add([writes, call]) : take);
}

function answerWrite<Outcome>(request: OpenRequest<Outcome>, index: number, answer: WriteAnswer<Outcome>): void {
  request.answers[index] = answer;
  request.unanswered -= 1;
  if (request.unanswered === 0) request.call.answer(request.answers);
}

class Arrival<Outcome> implements ArrivedWrite<Outcome> {
  readonly log: GroupLog;
  readonly values: readonly Uint8Array[];
  readonly #request: OpenRequest<Outcome>;
  readonly #index: number;
  readonly #line: string;
  readonly #number: number;
  readonly #oldest: number;
  #answer: WriteAnswer<Outcome> = 'failed';
  #hasEnded = false;

  constructor(
    request: OpenRequest<Outcome>,
    index: number,
    log: GroupLog,
    line: string,
    number: number,
    oldest: number,
    values: readonly Uint8Array[],
  ) {
    this.log = log;
    this.values = values;
    this.#request = request;
    this.#index = index;
    this.#line = line;
    this.#number = number;
    this.#oldest = oldest;
  }

  get isRepetition(): boolean {
    return this.#number <= this.#rows.lastApplied(this.#line);
  }

  repeatAnswer(): void {
    this.#answer = (this.#rows.outcomeOf(this.#line, this.#number) as Outcome | undefined) ?? 'stored';
    this.finish();
  }

  claim(): boolean {
    const { call, core } = this.#request;
    const next = Math.max(this.#rows.lastApplied(this.#line) + 1, this.#oldest);
    if (this.#number !== next || !call.isOpen) {
      this.postpone();
      return false;
    }
    this.#rows.putApplied(this.#line, this.#number, this.#oldest, core.nowMs);
    this.#answer = 'stored';
    return true;
  }

  setOutcome(outcome: Outcome): void {
    this.#answer = outcome;
    this.#rows.putOutcome(this.#line, this.#number, outcome, this.#request.core.nowMs);
  }

  finish(): void {
    this.log.confirmLead();
    const onCommitted = (): void => this.finishCommitted();
    this.#request.core.leadership.whenCommitted(this.log, onCommitted, () => this.postpone());
  }

  finishCommitted(outcome?: Outcome): void {
    this.#end(outcome ?? this.#answer);
  }

  fail(): void {
    this.#end('failed');
  }

  postpone(): void {
    this.#end('postponed');
  }

  /** The rows of the current lead, which may have begun after the write arrived. */
  get #rows(): WriteRows {
    const rows = this.#request.rows.get(this.log.id);
    assert(rows !== undefined, 'every log group of this shard has the rows of its writes');
    return rows;
  }

  #end(answer: WriteAnswer<Outcome>): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    answerWrite(this.#request, this.#index, answer);
  }
}
