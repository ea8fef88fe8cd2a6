import { rolesField } from '../../base/client-roles.js';
import type { Clock } from '../../base/clock.js';
import { type Identity, withoutRoles } from '../ports.js';
import type { Grant } from '../sources/source.js';
import type { GuardedSource } from './guarded-source.js';

/** A connection: its shard and its number there. */
export interface Holder {
  readonly shard: number;
  readonly owner: number;
}

interface Kept {
  readonly holder: Holder;
  readonly identity: Identity;
  readonly stamp: string;
  readonly account: Account;
}

/** Clients of one source of which it says the same. */
interface Account {
  readonly source: GuardedSource;
  readonly key: string;
  readonly kept: Set<Kept>;
  checkedMs: number;
  isOpen: boolean;
  /** The second since the epoch in which its old password expires; 0 if it has none. */
  expirySecond: number;
}

export interface WatchlistOptions {
  readonly sourceOf: (name: string) => GuardedSource | undefined;
  /** Milliseconds after which a source is asked again; 0: only those that tell their changes. */
  readonly refreshMs: number;
  readonly clock: Clock;
  /** null: it must go. */
  readonly tell: (holder: Holder, now: Identity | null, stamp: string) => void;
}

/** Accounts that are looked at in one go where the answers are in memory: the thread has others to answer in between. */
const LOCAL_AT_ONCE = 256;

/**
 * Clients that are connected, and whether their sources would still let them in. Sources that tell their changes are asked then; the others one account after the
 * other, the one that waited longest first, with at most half of the source's connections: new logins have the other half. With more
 * accounts than it can ask in `refreshMs` a round takes longer; `oldestMs` tells.
 */
export class Watchlist {
  readonly #options: WatchlistOptions;
  readonly #byHolder = new Map<number, Map<number, Kept>>();
  /** Accounts by source and key, those that were checked longest ago first. */
  readonly #accounts = new Map<string, Map<string, Account>>();
  /** Keys of sources that tell their changes, still to be asked; null: all there are. */
  readonly #changed = new Map<string, Set<string>>();
  /** The same for accounts that their source has named. A revocation must not wait behind a check of the whole fleet. */
  readonly #named = new Map<string, Set<string>>();
  readonly #open = new Map<string, number>();
  /** Accounts with an old password, by `expirySecond`. No source tells of that change. */
  readonly #expiring = new Map<number, Set<Account>>();

  constructor(options: WatchlistOptions) {
    this.#options = options;
  }

  get size(): number {
    let size = 0;
    for (const kept of this.#byHolder.values()) size += kept.size;
    return size;
  }

  /** How long ago the account that waits longest was asked about. */
  oldestMs(nowMs: number): number {
    let oldest = 0;
    for (const accounts of this.#accounts.values())
      for (const { checkedMs, source } of accounts.values()) {
        if (source.source.tellsChanges) break;
        oldest = Math.max(oldest, nowMs - checkedMs);
        break; // The first of a source is its oldest.
      }
    return oldest;
  }

  keep(holder: Holder, identity: Identity, stamp: string): void {
    this.letGo(holder);
    const source = this.#options.sourceOf(identity.source);
    const recheck = source?.source.recheck ?? null;
    if (source === undefined || recheck === null) return;
    const account = this.#accountOf(source, recheck.keyOf(identity));
    const kept: Kept = { holder, identity, stamp, account };
    account.kept.add(kept);
    const ofShard = this.#byHolder.get(holder.shard) ?? new Map<number, Kept>();
    this.#byHolder.set(holder.shard, ofShard.set(holder.owner, kept));
    // Between its answer and now the source may have told a change, when the account was not on the list.
    if (source.source.tellsChanges) this.#enqueue(this.#changed, source, [account.key]);
  }

  letGo({ shard, owner }: Holder): void {
    const kept = this.#byHolder.get(shard)?.get(owner);
    if (kept === undefined) return;
    this.#byHolder.get(shard)?.delete(owner);
    const { account } = kept;
    account.kept.delete(kept);
    if (account.kept.size > 0) return;
    this.#accounts.get(account.source.rules.name)?.delete(account.key);
    this.#setExpiry(account, 0);
  }

  /** The shard is gone, and all its connections. */
  letGoAll(shard: number): void {
    for (const { holder } of [...(this.#byHolder.get(shard)?.values() ?? [])]) this.letGo(holder);
    this.#byHolder.delete(shard);
  }

  /** A source tells what may be different. @param keys null: all. */
  onChanged(source: GuardedSource, keys: readonly string[] | null): void {
    this.#enqueue(keys === null ? this.#changed : this.#named, source, keys);
  }

  #enqueue(queues: Map<string, Set<string>>, { rules: { name }, source }: GuardedSource, keys: readonly string[] | null): void {
    if (!source.tellsChanges) return;
    const accounts = this.#accounts.get(name);
    if (accounts === undefined) return;
    const changed = queues.get(name) ?? new Set<string>();
    for (const key of keys ?? accounts.keys()) if (accounts.has(key)) changed.add(key);
    if (changed.size > 0) queues.set(name, changed);
  }

  /** There are other sources, or others of the same name: watched accounts belong to those from now on, and they are asked soon. */
  onSourcesChanged(): void {
    for (const accounts of [...this.#accounts.values()])
      for (const { source, kept } of [...accounts.values()]) {
        if (this.#options.sourceOf(source.rules.name) === source) continue;
        for (const { holder, identity, stamp } of [...kept]) {
          this.keep(holder, identity, stamp);
          const again = this.#byHolder.get(holder.shard)?.get(holder.owner);
          if (again !== undefined) again.account.checkedMs = Number.NEGATIVE_INFINITY;
        }
      }
  }

  /** Called several times a second. Bounded. */
  tick(): void {
    this.#noteExpired();
    this.#checkSome(this.#named);
    this.#checkSome(this.#changed);
    if (this.#options.refreshMs > 0) for (const accounts of this.#accounts.values()) this.#askDue(accounts);
  }

  #checkSome(queues: Map<string, Set<string>>): void {
    for (const [name, changed] of queues) {
      let left = LOCAL_AT_ONCE;
      for (const key of changed) {
        if (left-- === 0) break;
        changed.delete(key);
        const account = this.#accounts.get(name)?.get(key);
        if (account !== undefined) void this.#check(account);
      }
      if (changed.size === 0) queues.delete(name);
    }
  }

  #noteExpired(): void {
    const nowSecond = this.#options.clock.nowMs() / 1000;
    let left = LOCAL_AT_ONCE;
    for (const [second, accounts] of this.#expiring) {
      if (second > nowSecond) continue;
      for (const account of accounts) {
        if (left-- === 0) return;
        this.#setExpiry(account, 0);
        this.onChanged(account.source, [account.key]);
      }
    }
  }

  #setExpiry(account: Account, untilMs: number): void {
    const before = this.#expiring.get(account.expirySecond);
    if (before?.delete(account) === true && before.size === 0) this.#expiring.delete(account.expirySecond);
    const second = Math.ceil(untilMs / 1000);
    account.expirySecond = second;
    if (second > 0) this.#expiring.set(second, (this.#expiring.get(second) ?? new Set<Account>()).add(account));
  }

  #askDue(accounts: Map<string, Account>): void {
    const dueMs = this.#options.clock.monotonicMs() - this.#options.refreshMs;
    for (const account of accounts.values()) {
      const { source } = account;
      if (source.source.tellsChanges || account.isOpen || account.checkedMs > dueMs) return;
      const open = this.#open.get(source.rules.name) ?? 0;
      if (open >= Math.max(1, source.rules.connections >> 1)) return;
      this.#open.set(source.rules.name, open + 1);
      void this.#check(account).then(() => {
        this.#open.set(source.rules.name, (this.#open.get(source.rules.name) ?? 1) - 1);
        this.#askDue(accounts);
      });
    }
  }

  /** Never rejects. */
  async #check(account: Account): Promise<void> {
    const { source, kept, key } = account;
    const [first] = kept;
    if (first === undefined) return;
    account.isOpen = true;
    account.checkedMs = this.#options.clock.monotonicMs();
    const ofSource = this.#accounts.get(source.rules.name);
    if (ofSource?.get(key) === account) {
      ofSource.delete(key); // To the end of the order.
      ofSource.set(key, account);
    }
    const now = await source.recheck(first.identity);
    account.isOpen = false;
    if (now === undefined) return; // Not known: the last answer counts.
    if (kept.size > 0) this.#setExpiry(account, now?.old?.untilMs ?? 0);
    for (const one of [...kept]) this.#compare(one, now);
  }

  #compare({ holder, identity, stamp, account }: Kept, now: Grant | null): void {
    const usesOldPassword = now?.old?.stamp === stamp;
    if (now === null || (now.stamp !== stamp && !usesOldPassword && stamp !== '' && now.stamp !== '')) {
      this.letGo(holder);
      this.#options.tell(holder, null, '');
      return;
    }
    const { isSuperuser } = now;
    // An answer that says nothing of rules must not lift those of the login.
    const rules = now.rules ?? identity.rules;
    const stampNow = usesOldPassword ? stamp : now.stamp;
    const hasSameRoles = JSON.stringify(now.roles) === JSON.stringify(identity.roles);
    // A cached login would give the old roles back to a client that reconnects.
    if (!hasSameRoles) account.source.forget();
    if (hasSameRoles && isSuperuser === identity.isSuperuser && JSON.stringify(rules) === JSON.stringify(identity.rules)) return;
    const changed: Identity = { ...withoutRoles(identity), isSuperuser, rules, ...rolesField(now.roles) };
    this.#keepAgain(holder, changed, stampNow);
    this.#options.tell(holder, changed, stampNow);
  }

  /** With what it may now, so that it is told once. */
  #keepAgain(holder: Holder, identity: Identity, stamp: string): void {
    const kept = this.#byHolder.get(holder.shard)?.get(holder.owner);
    if (kept === undefined) return;
    const { account } = kept;
    const now: Kept = { holder, identity, stamp, account };
    account.kept.delete(kept);
    account.kept.add(now);
    this.#byHolder.get(holder.shard)?.set(holder.owner, now);
  }

  #accountOf(source: GuardedSource, key: string): Account {
    const { name } = source.rules;
    const accounts = this.#accounts.get(name) ?? new Map<string, Account>();
    this.#accounts.set(name, accounts);
    const known = accounts.get(key);
    if (known !== undefined) return known;
    const account: Account = { source, key, kept: new Set(), checkedMs: this.#options.clock.monotonicMs(), isOpen: false, expirySecond: 0 };
    accounts.set(key, account);
    return account;
  }
}
