import type { Task } from '../../../base/task.js';
import { takeSteps } from '../../../base/task.js';
import type { GroupRole } from '../../../broker/core/leadership/ports.js';
import type { Call, Front } from '../../../broker/core/peers/ports.js';
import type { QueueName } from '../../../broker/queues/ports.js';
import type { GroupLog } from '../../../journal/ports.js';
import { Refusal } from '../message/refusal.js';
import { decodeTable } from '../wire/tables.js';
import { judge, type Verdict, type VhostFacts } from './declarations.js';
import { Edits } from './edits.js';
import { itemsOf } from './few.js';
import { JobLines } from './job-lines.js';
import { checkRoom, LIMITS } from './limits.js';
import { OwnerWatch } from './owners.js';
import type { Change, OwnerId } from './ports.js';
import {
  type ChangeAnswer,
  type ChangeRequest,
  type LoadRequest,
  MESSAGE_BYTES_MAX,
  MESSAGE_ROWS_MAX,
  type Page,
  type TopologyHost,
  withArguments,
} from './requests.js';
import type { RowChange } from './rows.js';

/** The home continues in a later turn when it reaches this limit of steps or of time. */
const TURN_STEPS_MAX = 512;
const TURN_MS_MAX = 5;
/** Deleted vhosts and stalled orders are looked for every so many ticks. */
const SWEEP_TICKS = 5;

/** What follows when every front has the changes of a job. See `Releases.close`. */
type Ending = readonly [kind: 'answer' | 'page', done: () => void] | undefined;
type Job = Task<Ending>;

/** The id of the vhost whose rows a job may change. Jobs that change no rows share a line, and so does the recovery, which runs alone. */
type Line = number | 'shared';

/** The topology in its log group, for one lead. The jobs of a vhost run in the order of their arrival, and vhosts take turns. */
export class TopologyHome implements GroupRole {
  readonly #host: TopologyHost;
  readonly #log: GroupLog;
  readonly #edits: Edits;
  readonly #owners: OwnerWatch;
  readonly #jobs = new JobLines<Line, Job>();
  /** Where the next page of each loading front begins. */
  readonly #readers = new Map<Front, { readonly after: number; readonly ids: Iterator<number> }>();
  /** The queues that the broker has deleted, and whose entries wait for their job. */
  readonly #leaving = new Set<QueueName>();
  /** A turn is working on the jobs, or one is arranged. */
  #isBusy = true;
  #hasRestored = false;
  #hasRecovered = false;
  #isSweeping = false;
  #hasEnded = false;
  #ticks = 0;

  /** @param onRestarted null unless the broker has restarted. It is called when everything that was not durable is gone for good. */
  constructor(host: TopologyHost, log: GroupLog, onRestarted: (() => void) | null) {
    this.#host = host;
    this.#log = log;
    this.#edits = new Edits(host, log);
    this.#owners = new OwnerWatch(host, this.#edits.owned, (dead) => this.#onOwnersDead(dead));
    this.#jobs.add('shared', this.#recover(onRestarted));
    host.later(() => this.#work());
  }

  change(request: ChangeRequest, call: Call<ChangeAnswer>): void {
    this.#add(request.vhost.id, this.#change(request, call));
  }

  load(request: LoadRequest, call: Call<Page>): void {
    this.#add('shared', this.#load(request, call));
  }

  /** Receives `QUEUE_DELETED`. The message counts as taken only when the entry is gone, which may need several turns. */
  onQueueDeleted(storage: QueueName): true | 'soon' {
    if (!this.#hasRestored || this.#leaving.has(storage)) return 'soon';
    const { byStorage } = this.#edits.state;
    const queue = byStorage.get(storage);
    if (queue === undefined) return true;
    this.#leaving.add(storage);
    this.#add(queue.entry.vhostId, this.#forget(storage));
    return !byStorage.has(storage) || 'soon';
  }

  onFrontLost(front: Front): void {
    this.#readers.delete(front);
    // A check at the end of each line comes after the declarations that the front has sent.
    const lines = new Set(this.#jobs.keys);
    if (this.#edits.owned.size > 0) lines.add('shared');
    for (const line of lines) this.#add(line, this.#checkOwners(front));
  }

  get hasOverdueOrders(): boolean {
    return this.#edits.releases.hasOverdueOrders;
  }

  onTick(): void {
    this.#owners.onTick();
    this.#ticks += 1;
    if (this.#ticks % SWEEP_TICKS !== 0) return;
    this.#edits.releases.checkStalled();
    if (this.#isSweeping || !this.#host.journal.hasReserve) return;
    for (const id of this.#edits.state.graphs.keys()) {
      if (!this.#host.vhosts.isDeleted(id)) continue;
      this.#isSweeping = true;
      this.#add(id, this.#deleteVhost(id));
      return;
    }
  }

  end(): void {
    this.#hasEnded = true;
    this.#edits.releases.end();
  }

  /** An owner is a connection, so all its queues are in one vhost. */
  #onOwnersDead(owners: readonly OwnerId[]): void {
    const byVhost = new Map<number, Set<OwnerId>>();
    for (const owner of owners) {
      const [queue] = itemsOf(this.#edits.owned.get(owner));
      if (queue === undefined) continue;
      const { vhostId } = queue.entry;
      byVhost.set(vhostId, (byVhost.get(vhostId) ?? new Set<OwnerId>()).add(owner));
    }
    for (const [vhostId, dead] of byVhost) this.#add(vhostId, this.#releaseOwners(dead));
  }

  #add(line: Line, job: Job): void {
    this.#jobs.add(line, job);
    if (!this.#isBusy) this.#work();
  }

  #work(): void {
    if (this.#hasEnded) return;
    const { clock } = this.#host;
    const edits = this.#edits;
    const endMs = clock.monotonicMs() + TURN_MS_MAX;
    let steps = 0;
    this.#isBusy = true;
    let servedLine: Line = 'shared';
    for (let next = this.#jobs.current; next !== undefined; next = this.#jobs.current) {
      const [line, job] = next;
      for (;;) {
        if (steps >= TURN_STEPS_MAX || (steps > 0 && clock.monotonicMs() > endMs)) {
          if (edits.releases.hasOpenRows) edits.releases.close(edits.revision, 'step', null);
          if (this.#hasRecovered) this.#jobs.passTurn(servedLine);
          this.#host.later(() => this.#work());
          return;
        }
        steps += 1;
        servedLine = line;
        const { done, value } = takeSteps(job);
        if (!done) continue;
        this.#jobs.delete(line, job);
        edits.releases.close(edits.revision, value?.[0] ?? 'step', value?.[1] ?? null);
        break;
      }
    }
    this.#isBusy = false;
  }

  *#recover(onRestarted: (() => void) | null): Job {
    const edits = this.#edits;
    yield* edits.restore();
    this.#hasRestored = true;
    if (edits.revision > 0) edits.releases.awaitEarlierOrders();
    // On a disk without any room these changes could not commit, and would keep consumers from the queues that fill it.
    if (this.#host.journal.hasReserve) {
      for (const graph of edits.state.graphs.values()) {
        if (onRestarted !== null) yield* edits.sweep(graph, ({ isDurable }) => !isDurable);
        this.#jobs.addFirst(graph.vhostId, this.#completePolicies(graph.vhostId));
      }
    }
    this.#hasRecovered = true;
    this.#owners.checkAll();
    return onRestarted === null ? undefined : ['answer', onRestarted];
  }

  /** The previous lead may have ended in the middle of a change of policies. */
  *#completePolicies(vhostId: number): Job {
    if (this.#host.journal.hasReserve) yield* this.#edits.applyPolicies(vhostId);
    return undefined;
  }

  *#change(request: ChangeRequest, call: Call<ChangeAnswer>): Job {
    const { vhost } = request;
    const change = withArguments(JSON.parse(request.change), decodeTable(request.arguments));
    yield* this.#maybeDeleteAbandoned(vhost, change);
    const verdict = this.#judge(vhost, change);
    if (this.#addsDeclarer(vhost, change)) {
      // The queue exists, so its declaration succeeds even without room for the declarer.
      if (!this.#canStore(change)) {
        call.answer('unchanged');
        return undefined;
      }
      if (verdict === 'needed') yield* this.#edits.apply(vhost, change);
      return ['answer', () => call.answer('unchanged')];
    }
    if (verdict instanceof Refusal) return ['answer', () => call.answer({ reply: verdict.reply, text: verdict.text })];
    if (verdict === 'needed' && !this.#canStore(change)) {
      // Earlier changes may be waiting for room, and this answer does not depend on them.
      call.answer({ reply: 'RESOURCE_ERROR', text: 'cannot store the declaration: the disk is full' });
      return undefined;
    }
    const before = this.#edits.revision;
    if (verdict === 'needed') yield* this.#edits.apply(vhost, change);
    const answer = this.#edits.revision === before ? 'unchanged' : 'changed';
    return ['answer', () => call.answer(answer)];
  }

  /** Makes way for a client whose node has died, and which declares its exclusive queue again on another node. */
  *#maybeDeleteAbandoned(vhost: VhostFacts, change: Change): Task {
    if (change.kind !== 'declare-queue' || !change.queue.isExclusive || change.owner === null) return;
    const queue = this.#edits.state.graphs.get(vhost.id)?.queues.get(change.queue.name);
    if (queue === undefined || queue.entry.owner === null) return;
    if (this.#owners.isReplaceable(queue.entry.owner) && this.#canStore(change)) yield* this.#edits.deleteQueue(queue);
  }

  #judge(vhost: VhostFacts, change: Change): Verdict {
    const { state, memory } = this.#edits;
    const verdict = judge(state, vhost, change);
    return verdict === 'needed' ? (checkRoom(LIMITS, state, memory.usageOf(vhost.id), vhost, change) ?? verdict) : verdict;
  }

  #addsDeclarer(vhost: VhostFacts, change: Change): boolean {
    const { state } = this.#edits;
    if (change.kind !== 'declare-queue' || !state.graphOf(vhost.id).queues.has(change.queue.name)) return false;
    return judge(state, vhost, change) === 'needed';
  }

  /** An addition that cannot complete would hold up all later changes. A deletion is never refused, and waits for room. */
  #canStore({ kind }: Change): boolean {
    const { outbox, journal } = this.#host;
    if (kind === 'declare-queue' && outbox.isStalled(this.#log)) return false;
    return journal.hasReserve || !['declare-exchange', 'declare-queue', 'bind', 'put-policy'].includes(kind);
  }

  *#load({ revision: known, after }: LoadRequest, call: Call<Page>): Job {
    yield; // A page is large, so it begins only if the turn has time left.
    const { revision } = this.#edits;
    const page = after === 0 && known === revision ? { revision, rows: null, isLast: true } : this.#readPage(call.from, after);
    return ['page', () => call.answer(page)];
  }

  #readPage(front: Front, after: number): Page {
    const { revision, state } = this.#edits;
    const reader = this.#readers.get(front);
    const ids = reader?.after === after ? reader.ids : state.items.keys();
    const rows: RowChange[] = [];
    this.#readers.delete(front);
    for (let bytes = 0; rows.length < MESSAGE_ROWS_MAX && bytes < MESSAGE_BYTES_MAX;) {
      const { done, value: id } = ids.next();
      if (done) return { revision, rows, isLast: true };
      if (id <= after) continue;
      const row = this.#edits.rowOf(id);
      rows.push([id, row]);
      bytes += row?.length ?? 0;
    }
    this.#readers.set(front, { after: rows[rows.length - 1][0], ids });
    return { revision, rows, isLast: false };
  }

  *#forget(storage: QueueName): Job {
    const queue = this.#edits.state.byStorage.get(storage);
    if (queue !== undefined) yield* this.#edits.deleteQueue(queue, false);
    this.#leaving.delete(storage);
    return undefined;
  }

  *#checkOwners(front: Front): Job {
    yield;
    this.#owners.check(front);
    return undefined;
  }

  *#releaseOwners(owners: Iterable<OwnerId>): Job {
    for (const owner of owners) yield* this.#edits.releaseOwner(owner);
    return undefined;
  }

  *#deleteVhost(id: number): Job {
    const graph = this.#edits.state.graphs.get(id);
    if (graph !== undefined) yield* this.#edits.deleteVhost(graph);
    this.#isSweeping = false;
    return undefined;
  }
}
