import type { GroupId } from '../../../journal/ports.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { takeHeld } from '../cursors/turn.js';
import type { Sleep } from '../homes/ports.js';
import { type Change, type Hold, SAVE } from '../homes/requests.js';
import type { Holding } from './holding.js';
import type { SessionSaves } from './ports.js';
import { type RowChange, takeRowChange } from './row-changes.js';
import { encodeProgress } from './rows.js';

/** A request is closed when it has so many changes, or bytes of rows. */
const CHANGES_MAX = 1024;
const BYTES_MAX = 256 * 1024;
const NONE: readonly never[] = [];

interface Batch {
  readonly home: GroupId;
  readonly changes: Change[];
  /** The sender of each change, in the order of the changes. */
  readonly senders: { readonly holding: Holding<Session>; readonly waiters: readonly (() => void)[] }[];
  bytes: number;
}

/**
 * Sends the changes of sessions to their homes: one request for each home at the end of a turn. A session has one change under way at a
 * time, so a stalled disk does not make changes pile up. Only wills, messages and last changes do not wait.
 */
export class Saves implements SessionSaves {
  readonly #context: ShardContext;
  readonly #onRefused: (hold: Hold) => void;
  readonly #changed = new Set<Session>();
  #unansweredRequests = 0;

  constructor(context: ShardContext, onRefused: (hold: Hold) => void) {
    this.#context = context;
    this.#onRefused = onRefused;
  }

  get isIdle(): boolean {
    return this.#changed.size === 0 && this.#unansweredRequests === 0;
  }

  noteChanged(session: Session): void {
    this.#changed.add(session);
  }

  flush(): void {
    if (this.#changed.size === 0) return;
    const open = new Map<GroupId, Batch>();
    const batches: Batch[] = [];
    for (const session of this.#changed) {
      const { holding } = session;
      if (holding === null) continue;
      const { unsaved, home } = holding;
      holding.isDeferred = holding.saving > 0 && (unsaved === null || unsaved.wills.length + unsaved.messages.length === 0);
      if (holding.isDeferred) continue;
      const batch = open.get(home) ?? { home, changes: [], senders: [], bytes: 0 };
      if (batch.changes.length === 0) batches.push(batch);
      this.#add(batch, holding, session, null);
      if (batch.changes.length < CHANGES_MAX && batch.bytes < BYTES_MAX) open.set(home, batch);
      else open.delete(home);
    }
    this.#changed.clear();
    for (const batch of batches) this.#send(batch);
  }

  sendNow(holding: Holding<Session>, session: Session, last: Change['last'], sleep?: Sleep): void {
    const batch: Batch = { home: holding.home, changes: [], senders: [], bytes: 0 };
    this.#changed.delete(session);
    holding.isDeferred = false;
    this.#add(batch, holding, session, last, sleep);
    this.#send(batch);
  }

  #add(batch: Batch, holding: Holding<Session>, session: Session, last: Change['last'], sleep?: Sleep): void {
    this.#context.holder.reports.beforeRequest(holding);
    const { key, epoch, unsaved } = holding;
    const durable = last === 'ends' ? null : session.durable;
    const rowChange: RowChange =
      durable?.isRecordDirty === true
        ? takeRowChange(this.#context, session, durable, holding, sleep !== undefined)
        : { session: unsaved?.transientRow ?? null, filters: null };
    const { session: row, filters, amendment } = rowChange;
    const progress = durable?.isProgressDirty === true ? encodeProgress(this.#context, session, durable, sleep !== undefined) : null;
    let waiters: readonly (() => void)[] = unsaved?.waiters ?? NONE;
    if (durable !== null) {
      durable.isRecordDirty = false;
      durable.isProgressDirty = false;
      const sendHeld = takeHeld(session, durable);
      if (sendHeld !== null) waiters = [...waiters, sendHeld];
    }
    this.#context.cursors.lateProgress.delete(session, holding.home);
    holding.unsaved = null;
    holding.hasRows ||= row !== null;
    holding.serial += 1;
    holding.saving += 1;
    const { wills = NONE, messages = NONE } = unsaved ?? {};
    let change: Change = { key, epoch, serial: holding.serial, session: row, progress, filters, wills, messages, last };
    if (amendment !== undefined) change = { ...change, amendment };
    if (wills.length > 0) change = { ...change, tenantNumber: this.#context.tenants.numberToStore(session.tenant) };
    batch.changes.push(sleep === undefined ? change : { ...change, sleep });
    batch.senders.push({ holding, waiters });
    batch.bytes += key.length + ((row ?? amendment?.row)?.length ?? 0) + (progress?.length ?? 0);
  }

  #send({ home, changes, senders }: Batch): void {
    this.#unansweredRequests += 1;
    this.#context.peers.ask(SAVE, home, changes, (refused) => {
      this.#unansweredRequests -= 1;
      for (const [at, { holding, waiters }] of senders.entries()) {
        holding.saving -= 1;
        if (refused === null || refused.includes(at)) {
          // A new leader refuses the last change of a session that it finds ended already.
          if (changes[at].last !== 'ends') {
            this.#onRefused(holding);
            continue;
          }
        }
        holding.wasStored ||= changes[at].session !== null;
        if (holding.isDeferred && holding.session !== null) this.#changed.add(holding.session);
        for (const done of waiters) done();
      }
    });
  }
}
