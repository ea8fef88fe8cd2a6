import { assert } from '../../../base/assert.js';
import type { CommitNumber, GroupLog, OpenBatch } from '../../../journal/ports.js';
import type { LogTarget } from '../../core/model.js';
import type { Front } from '../../core/peers/ports.js';
import { CAUSE, type Cause } from '../cause.js';
import type { RunNote } from '../intake/verdicts.js';
import type { Appended } from '../publish/appended.js';
import type { StagingSlab } from '../publish/staging.js';
import type { Tenant } from '../tenants/tenants.js';
import type { Session } from './session.js';
import type { TopicConnection } from './topic-connection.js';

/** The publisher is a client of this shard. */
export const OWN_FRONT = -1;

/**
 * A run of publishes between its arrival and its acknowledgement. Its frames wait in a staging slab; when its commit is durable they are
 * delivered and acknowledged, in the order in which they came.
 *
 *   own client, own log        appended here, delivered here, acknowledged here
 *   own client, other's log    sent there, answered by ticket, acknowledged here
 *   other's client, own log    appended here, delivered here, answered by ticket
 */
export class PendingRun {
  /** Null: another shard has the log. */
  batch: OpenBatch | null = null;
  /** Of its first record in the batch. */
  recordIndex = 0;
  /** The group and the commit that it waits for, if it was appended on this shard. */
  log: GroupLog | null = null;
  commit: CommitNumber = 0;
  slab: StagingSlab | null = null;
  offset = 0;
  length = 0;
  count = 0;
  version: 4 | 5 = 4;
  /** Read it through `Plans.ofPending`, which checks the version. */
  plan: unknown = null;
  planVersion = 0;
  tenant: Tenant | null = null;
  target: LogTarget | null = null;
  /** Whose publish it is, if of this shard. It may have gone meanwhile. */
  connection: TopicConnection | null = null;
  session: Session | null = null;
  /** Shard of the publisher, its ticket and its connection there. */
  from: Front = OWN_FRONT;
  ticket = 0;
  publisher = -1;
  /** Of its client identifier, if a shared subscription may ask for it. */
  publisherHash = 0;
  /** Of a QoS 2 publish of a session that outlives its connection: the session's number. 0 else. */
  sessionUid = 0;
  /** Number of the session that published it, if it has a subscription with No Local; 0: none. */
  own = 0;
  /** It gets it all the same, by its other subscriptions. */
  isForOwn = false;
  /** Null unless its stream stores origins or has a schema. */
  note: RunNote | null = null;
  /** When it came, on whichever shard: the order among logs. */
  orderUs = 0;
  /** QoS of what is acknowledged; 0: nothing is. */
  ackQos: 0 | 1 | 2 = 0;
  /** What the acknowledgement says, as a number of the publisher's protocol; 0: nothing in particular. */
  ackReason = 0;
  /** Nobody was subscribed when it came. */
  isUnheard = false;
  /** What must still happen before the acknowledgement: the commit, a retained message that its owner has to store. */
  waits = 0;
  /** Its acknowledgement does not wait for the commit. */
  isEarly = false;
  /** A QoS 2 publish that came again, or one that is refused: nothing of it was appended. */
  isRepeated = false;
  /** QoS 0 of a client of this shard that takes the way of an append only to keep its order (publish/passing-runs.ts). */
  isPassing = false;
  outcome: Appended = 0;
  /** Why it was not taken, where the outcome alone does not say it. */
  refusal: Cause = CAUSE.none;
  /** Of a run that no client waits for: told the outcome. */
  onOutcome: ((outcome: Appended, run: PendingRun) => void) | null = null;
  /** Lists and callbacks that refer to it; with the last of them it is used again. */
  users = 0;
  next: PendingRun | null = null;
  /** Behind it in the line of its connection. */
  nextOfConnection: PendingRun | null = null;
}

/** Publishes of one connection that are not acknowledged yet, in their order. */
export class UnacknowledgedRuns {
  #first: PendingRun | null = null;
  #last: PendingRun | null = null;
  /** Messages in the line, and those of them that have QoS 1. */
  length = 0;
  ofQos1 = 0;
  /** For publish/passing-runs.ts: a mask of the log groups of unanswered runs, the passing runs, and their bytes since there were none. */
  groups = 0;
  passing = 0;
  passingBytes = 0;

  push(run: PendingRun): void {
    assert(run.nextOfConnection === null && run !== this.#last, 'a run stands in one line, once');
    if (this.#last === null) this.#first = run;
    else this.#last.nextOfConnection = run;
    this.#last = run;
    this.length += run.count;
    if (run.ackQos === 1) this.ofQos1 += run.count;
  }

  /** The oldest, if nothing keeps its acknowledgement any more; null else. */
  shiftReady(): PendingRun | null {
    const run = this.#first;
    if (run === null || run.waits > 0) return null;
    this.#first = run.nextOfConnection;
    if (this.#first === null) this.#last = null;
    run.nextOfConnection = null;
    this.length -= run.count;
    if (run.ackQos === 1) this.ofQos1 -= run.count;
    return run;
  }
}

/** First in, first out; the objects are used again. */
export class PendingRuns {
  #first: PendingRun | null = null;
  #last: PendingRun | null = null;
  #free: PendingRun | null = null;
  /** Runs that wait. */
  length = 0;

  /** A run for the caller to fill in. */
  take(): PendingRun {
    const run = this.#free;
    if (run === null) return new PendingRun();
    this.#free = run.next;
    run.next = null;
    return run;
  }

  /** Nobody refers to it any more. */
  give(run: PendingRun): void {
    run.batch = null;
    run.slab = null;
    run.target = null;
    run.plan = null;
    run.tenant = null;
    run.connection = null;
    run.session = null;
    run.sessionUid = 0;
    run.own = 0;
    run.note = null;
    run.isForOwn = false;
    run.publisherHash = 0;
    run.from = OWN_FRONT;
    run.ackQos = 0;
    run.ackReason = 0;
    run.isUnheard = false;
    run.isEarly = false;
    run.isRepeated = false;
    run.isPassing = false;
    run.outcome = 0;
    run.refusal = CAUSE.none;
    run.onOutcome = null;
    run.next = this.#free;
    this.#free = run;
  }

  /** The run waits for the commit of the batch. */
  push(run: PendingRun, batch: OpenBatch): void {
    this.pushAt(run, batch.partition.group, batch.commit);
  }

  /** The run waits for a commit of the group that is not durable yet. */
  pushAt(run: PendingRun, log: GroupLog, commit: CommitNumber): void {
    assert(run.next === null && run !== this.#last, 'a run waits once');
    run.log = log;
    run.commit = commit;
    if (this.#last === null) this.#first = run;
    else this.#last.next = run;
    this.#last = run;
    this.length += 1;
  }

  /** Takes out the runs that their groups have made durable, up to this commit. @returns the oldest; `next` leads to the others. */
  takeDurable(commit: CommitNumber): PendingRun | null {
    return this.#takeOut(commit, null);
  }

  /** Takes out all runs of the group. @returns the oldest; `next` leads to the others. */
  takeAllOf(log: GroupLog): PendingRun | null {
    return this.#takeOut(Number.MAX_SAFE_INTEGER, log);
  }

  /** @param lost the group whose runs are wanted; null for the durable runs of all groups. */
  #takeOut(commit: CommitNumber, lost: GroupLog | null): PendingRun | null {
    let first: PendingRun | null = null;
    let last: PendingRun | null = null;
    let before: PendingRun | null = null;
    for (let run = this.#first; run !== null && run.commit <= commit; ) {
      const next: PendingRun | null = run.next;
      if (lost === null ? run.log !== null && run.commit <= run.log.durableCommit : run.log === lost) {
        if (before === null) this.#first = next;
        else before.next = next;
        if (next === null) this.#last = before;
        run.next = null;
        if (last === null) first = run;
        else last.next = run;
        last = run;
        this.length -= 1;
      } else before = run;
      run = next;
    }
    return first;
  }
}
