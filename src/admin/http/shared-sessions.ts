import type { Clock } from '../../base/clock.js';
import { BrokerError } from '../../base/errors.js';
import type { SessionTable } from '../ports.js';
import { endOf, IDLE_MS_MAX, merge, SESSION, SESSIONS_MAX, type Session } from './session-record.js';

/** Activity alone is written this seldom, because each write is an entry of the metadata log. */
const ACTIVITY_MS = 5 * 60 * 1000;
const RETRY_MS = 1000;
/** Tries of one write while other nodes change the same record. */
const CONFLICTS_MAX = 5;
const PRUNE_MS = 60_000;
const PRUNED_AT_ONCE_MAX = 500;

/** Reads the sessions of the cluster, and writes this node's changes to them. A write that fails is repeated until it succeeds. */
export class SharedSessions {
  readonly #table: SessionTable;
  readonly #clock: Clock;
  readonly #ownCopy: (hash: string) => Session | undefined;
  readonly #writing = new Map<string, Promise<boolean>>();
  readonly #unwritten = new Set<string>();
  #retry: NodeJS.Timeout | null = null;
  #nextPruneMs = 0;
  #isClosed = false;

  constructor(table: SessionTable, clock: Clock, ownCopy: (hash: string) => Session | undefined) {
    this.#table = table;
    this.#clock = clock;
    this.#ownCopy = ownCopy;
  }

  read(hash: string): Session | null {
    const row = this.#table.get(hash);
    return row === null ? null : (SESSION.safeParse(row.value).data ?? null);
  }

  /** @returns whether the cluster now knows all that it needs to know of this session. */
  async publish(hash: string): Promise<boolean> {
    for (let tries = 0; tries < CONFLICTS_MAX; tries += 1) {
      const news = this.#newsOf(hash);
      if (news === null) return true;
      const write = this.#writing.get(hash) ?? this.#write(news).finally(() => this.#writing.delete(hash));
      this.#writing.set(hash, write);
      if (!(await write)) break;
    }
    this.publishLater(hash);
    return false;
  }

  publishLater(hash: string): void {
    if (this.#isClosed || this.#unwritten.size >= SESSIONS_MAX || this.#newsOf(hash) === null) return;
    this.#unwritten.add(hash);
    this.#retry ??= setTimeout(() => void this.#publishUnwritten(), RETRY_MS).unref();
  }

  close(): void {
    this.#isClosed = true;
    this.#unwritten.clear();
    if (this.#retry !== null) clearTimeout(this.#retry);
  }

  /** A session that fails goes to the end of the queue, so it holds up no other. */
  async #publishUnwritten(): Promise<void> {
    for (const hash of this.#unwritten) {
      this.#unwritten.delete(hash);
      if (!(await this.publish(hash))) break;
    }
    if (this.#unwritten.size > 0) this.#retry?.refresh();
    else this.#retry = null;
  }

  /** @returns the record to write; null if the cluster's is recent enough. */
  #newsOf(hash: string): Session | null {
    const own = this.#ownCopy(hash);
    if (own === undefined || endOf(own) <= this.#clock.nowMs()) return null;
    const shared = this.read(hash);
    if (shared === null) return this.#table.hasOtherNodes() ? own : null;
    const isAhead = own.isEnded || own.proofVersion > shared.proofVersion || own.seenAtMs >= shared.seenAtMs + ACTIVITY_MS;
    return isAhead && !shared.isEnded ? merge(own, shared) : null;
  }

  /** @returns false if the table cannot be written now. After a conflict it returns true, and the caller compares again. */
  async #write(session: Session): Promise<boolean> {
    const revision = this.#table.get(session.hash)?.revision ?? 0;
    try {
      if (revision === 0 && !(await this.#makeRoom())) return false;
      await this.#table.put(session.hash, session, revision);
      return true;
    } catch (error) {
      if (error instanceof BrokerError) return false;
      throw error;
    }
  }

  /** Deletes expired records, and idle ones too if the table is full. @returns whether another record fits. */
  async #makeRoom(): Promise<boolean> {
    const hashes = this.#table.hashes(SESSIONS_MAX);
    const isFull = hashes.length >= SESSIONS_MAX;
    if (this.#clock.monotonicMs() < this.#nextPruneMs) return !isFull;
    this.#nextPruneMs = this.#clock.monotonicMs() + PRUNE_MS;
    const nowMs = this.#clock.nowMs();
    const obsolete = hashes.filter((hash) => {
      const session = this.read(hash);
      return session !== null && (endOf(session) <= nowMs || (isFull && session.seenAtMs + IDLE_MS_MAX + ACTIVITY_MS <= nowMs));
    });
    if (obsolete.length === 0) return !isFull;
    await this.#table.delete(obsolete.slice(0, PRUNED_AT_ONCE_MAX));
    return true;
  }
}
