import { createHash } from 'node:crypto';
import type { MessagePort } from 'node:worker_threads';
import { Admission } from '../../../auth/admission.js';
import { AllSources } from '../../../auth/chain/all-sources.js';
import type { GuardedSource } from '../../../auth/chain/guarded-source.js';
import { testSource } from '../../../auth/chain/test-source.js';
import { Watchlist } from '../../../auth/chain/watchlist.js';
import { PasswordChecker } from '../../../auth/passwords/password-checker.js';
import { UserBook } from '../../../auth/user-book.js';
import type { Clock } from '../../../base/clock.js';
import { CatalogueView } from '../../../metadata/catalogue/view.js';
import type { Settings } from '../../../settings/schema.js';
import { collectSoon } from '../../core/threads/collector.js';
import { CorrectedClock } from '../../core/threads/corrected-clock.js';
import { faultOf } from '../../core/threads/fault.js';
import { PortLogger } from '../../core/threads/port-logger.js';
import { ThreadCells } from '../../core/threads/thread-cells.js';
import { AuthShard } from './asking-shard.js';
import { HashThreads } from './hash-pool.js';
import type { AuthHandOver, AuthNotice, AuthOrder, AuthStatus, SourceStatus } from './orders.js';

const TICK_MS = 100;
/** The status is also the sign of life. It goes by the clock, because ticks become rare while a storm of logins keeps the thread busy. */
const STATUS_MS = 1000;
/** Share of `auth.answer_within` that a password may wait: the rest is for sources, and for hashes that take longer than before. */
const WAIT_SHARE = 0.75;

interface AuthParts {
  readonly clock: Clock;
  readonly view: CatalogueView;
  readonly users: UserBook;
  readonly hashes: HashThreads;
  readonly sources: AllSources;
  readonly checker: PasswordChecker;
}

/** The thread of authentication: sources with their connections and memories, and the shards that ask. */
export class AuthHost {
  readonly #post: (notice: AuthNotice) => void;
  readonly #parts: AuthParts;
  readonly #admission: Admission;
  readonly #watchlist: Watchlist;
  readonly #shards = new Map<number, AuthShard>();
  /** Ports of shards that came before the catalogue: what they say waits in them. */
  readonly #early = new Map<number, MessagePort>();
  readonly #timer: NodeJS.Timeout;
  /** The settings in force: parts read them from here whenever they need them. */
  readonly #rules: { refreshMs: number; failures_max: number; backoff: number; backoff_max: number };
  #decoyKey: Uint8Array = new Uint8Array(0);
  #isReady = false;
  #isStopping = false;
  #statusMs = 0;
  /** Logins of shards that are gone. */
  #admitted = 0;
  #refused = 0;

  /** @throws BrokerError if a source cannot be opened; main has heard why. */
  static async open(handOver: AuthHandOver, post: (notice: AuthNotice) => void): Promise<AuthHost> {
    const { auth } = handOver.settings;
    const cells = new ThreadCells(handOver.cells);
    const log = new PortLogger(post, cells);
    const clock = new CorrectedClock(cells);
    const view = new CatalogueView();
    view.onMemoryReleased = collectSoon;
    const users = new UserBook(() => view.reader);
    const hashes = new HashThreads({
      threads: auth.hashing_threads,
      waitingMax: auth.hashes_waiting_max,
      waitMsMax: auth.answer_within * WAIT_SHARE,
      nowMs: () => clock.monotonicMs(),
    });
    const checker = new PasswordChecker(hashes, handOver.verified, () => clock.nowMs());
    try {
      const sources = await AllSources.open({ auth, users, checker, clock, log });
      return new AuthHost(handOver, post, { clock, view, users, hashes, sources, checker }, log);
    } catch (error) {
      post({ kind: 'fatal', fault: faultOf(error, 'RMQ-1001') });
      throw error;
    }
  }

  private constructor({ settings }: AuthHandOver, post: (notice: AuthNotice) => void, parts: AuthParts, log: PortLogger) {
    const { auth, metadata } = settings;
    const { clock, view, users, sources } = parts;
    this.#post = post;
    this.#parts = parts;
    this.#rules = { ...auth, refreshMs: auth.refresh };
    const rules = this.#rules;
    this.#admission = new Admission({
      chainOf: (listener) => sources.chainOf(listener),
      users,
      backOff: rules,
      decoyKey: () => this.#decoyKey,
      clock,
      log,
    });
    this.#watchlist = new Watchlist({
      sourceOf: (name) => sources.byName.get(name),
      get refreshMs() {
        return rules.refreshMs;
      },
      clock,
      tell: ({ shard, owner }, now, stamp) => this.#shards.get(shard)?.tellChange(owner, now, stamp),
    });
    this.#listen();
    view.onChange('user', (change) => users.onChanged(change === 'reset' ? null : change.key));
    view.onChange('cluster', () => {
      this.#decoyKey = createHash('sha256')
        .update(`scram ${metadata.token} ${view.reader.get('cluster', {})?.id}`)
        .digest();
    });
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
  }

  /** To sources that tell their changes. */
  #listen(): void {
    for (const guarded of this.#parts.sources.byName.values())
      guarded.source.onChanged = (keys) => this.#watchlist.onChanged(guarded, keys);
  }

  /** Sources that are new are opened before anything changes: one that cannot be leaves all as it was. */
  async #takeSettings({ auth }: Settings): Promise<void> {
    const { sources } = this.#parts;
    try {
      await sources.take(auth);
    } catch (error) {
      this.#post({ kind: 'settings', fault: faultOf(error, 'RMQ-1001') });
      return;
    }
    Object.assign(this.#rules, auth, { refreshMs: auth.refresh });
    this.#listen();
    this.#watchlist.onSourcesChanged();
    this.#post({ kind: 'settings', fault: null });
  }

  onOrder(order: AuthOrder): void {
    switch (order.kind) {
      case 'catalogue':
        this.#parts.view.load(order.chunks);
        this.#becomeReady();
        return;
      case 'catalogue-change':
        this.#parts.view.apply(order.delta); // After a gap the whole comes: main sees to that.
        return;
      case 'catch-up':
        this.#post({ kind: 'caught-up', ticket: order.ticket });
        return;
      case 'shard':
        this.#dropShard(order.shard);
        if (this.#isReady) this.#take(order.shard, order.port);
        else this.#early.set(order.shard, order.port);
        return;
      case 'shard-down':
        this.#dropShard(order.shard);
        return;
      case 'settings':
        void this.#takeSettings(order.settings);
        return;
      case 'test':
        void this.#test(order);
        return;
      case 'stop':
        void this.#stop();
    }
  }

  async #test({ ticket, source, facts }: Extract<AuthOrder, { kind: 'test' }>): Promise<void> {
    const { sources, checker, clock } = this.#parts;
    const guarded = sources.byName.get(source);
    this.#post({ kind: 'tested', ticket, result: guarded === undefined ? null : await testSource(guarded, facts, checker, clock) });
  }

  #becomeReady(): void {
    if (this.#isReady) return;
    this.#isReady = true;
    for (const [shard, port] of this.#early) this.#take(shard, port);
    this.#early.clear();
    this.#post({ kind: 'ready' });
  }

  #take(shard: number, port: MessagePort): void {
    this.#shards.set(shard, new AuthShard(shard, port, this.#admission, this.#watchlist));
  }

  #dropShard(shard: number): void {
    this.#early.get(shard)?.close();
    this.#early.delete(shard);
    const known = this.#shards.get(shard);
    if (known === undefined) return;
    this.#admitted += known.admitted;
    this.#refused += known.refused;
    known.close();
    this.#shards.delete(shard);
  }

  #tick(): void {
    this.#watchlist.tick();
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs - this.#statusMs < STATUS_MS) return;
    this.#statusMs = nowMs;
    this.#post({ kind: 'status', status: this.#status() });
  }

  #status(): AuthStatus {
    const { sources, hashes, clock } = this.#parts;
    let admitted = this.#admitted;
    let refused = this.#refused;
    for (const shard of this.#shards.values()) {
      admitted += shard.admitted;
      refused += shard.refused;
    }
    const statuses = [...sources.byName].map(([name, guarded]) => [name, statusOf(guarded)] as const);
    return {
      sources: Object.fromEntries(statuses),
      watched: this.#watchlist.size,
      refreshLagMs: Math.round(this.#watchlist.oldestMs(clock.monotonicMs())),
      hashesWaiting: hashes.waiting,
      admitted,
      refused,
    };
  }

  async #stop(): Promise<void> {
    if (this.#isStopping) return;
    this.#isStopping = true;
    clearInterval(this.#timer);
    for (const shard of [...this.#shards.keys()]) this.#dropShard(shard);
    await this.#parts.sources.close();
    await this.#parts.hashes.close();
    this.#post({ kind: 'stopped' });
    process.exit(0);
  }
}

function statusOf({ counters, isDown, pending, lastProblem }: GuardedSource): SourceStatus {
  return { ...counters, isDown, pending, lastProblem };
}
