import type { GroupId } from '../../../journal/ports.js';
import { Borrower, Lender, type Snapshot } from './lending.js';
import { LOAD, type LoadRequest, type Page, type TopologyHost, type Update } from './requests.js';
import type { RowChange } from './rows.js';
import { TopologyState } from './state.js';

const NO_TICKET = 0;

/** A copy that is being loaded. It has the rows up to the id `after`, as of `revision`. */
interface Loading {
  readonly state: TopologyState;
  revision: number;
  after: number;
}

/**
 * The topology on one front. Fronts see committed revisions only, so a revision means the same under every leader. A copy that cannot
 * apply an update is loaded again in pages, and updates are applied to the pages that it already has.
 */
export class TopologyCopy {
  /** It stays as it is while a new copy is loaded. */
  state: TopologyState = new TopologyState();
  version = 0;
  /** No other front can still be using an earlier revision. */
  isSettled = false;
  readonly #host: TopologyHost;
  readonly #home: GroupId;
  readonly #onChanged: () => void;
  readonly #borrower: Borrower;
  readonly #lender = new Lender();
  #revision = 0;
  #isCurrent = false;
  #loading: Loading | null = null;
  /** The request for the next page. */
  #asked: { ticket: number } | null = null;

  constructor(host: TopologyHost, home: GroupId, onChanged: () => void) {
    this.#host = host;
    this.#home = home;
    this.#onChanged = onChanged;
    this.#borrower = new Borrower(host, (snapshot) => this.#onBorrowed(snapshot));
  }

  /** The home does not wait for a front that it cannot reach. A home that is down changes nothing, so the copy is used again. */
  get isReady(): boolean {
    const { peers } = this.#host;
    return this.#isCurrent && (peers.isReachable(this.#home) || peers.isDown(this.#home));
  }

  /** The home is down, and no other front has a copy to lend. */
  get isUnavailable(): boolean {
    return !this.#isCurrent && this.#host.peers.isDown(this.#home) && this.#borrower.hasFailed;
  }

  /** The revision that this front can lend; null if its copy may have missed an update. */
  get offer(): number | null {
    return this.#isCurrent ? this.#revision : null;
  }

  lend(request: LoadRequest): Page | null {
    return this.#isCurrent ? this.#lender.readPage({ state: this.state, revision: this.#revision }, request) : null;
  }

  onTick(): void {
    if (!this.#isCurrent && this.#asked === null) this.reload();
    this.maybeBorrow();
  }

  maybeBorrow(): void {
    if (!this.#isCurrent && this.#host.peers.isDown(this.#home)) this.#borrower.proceed(this.#revision);
  }

  reload(): void {
    this.#isCurrent = false;
    this.#loading = null;
    this.#borrower.cancel();
    this.#lender.forgetReaders();
    this.#ask();
  }

  onUpdate({ from, to, rows }: Update): void {
    const loading = this.#loading;
    if (this.#isCurrent && from === this.#revision) {
      this.#revision = to;
      this.isSettled = false;
      if (rows.length === 0) return;
      apply(this.state, rows);
      this.version += 1;
      this.#onChanged();
    } else if (loading?.revision === from) {
      loading.revision = to;
      apply(
        loading.state,
        rows.filter(([id]) => id <= loading.after),
      );
    } else if (this.#isCurrent || loading !== null) this.reload();
  }

  onSettled(revision: number): void {
    if (revision === this.#revision) this.isSettled = true;
  }

  #ask(): void {
    const { peers } = this.#host;
    if (this.#asked !== null) peers.forget(this.#asked.ticket);
    const asked = { ticket: NO_TICKET };
    this.#asked = asked;
    // Each page has a turn of its own, also on the shard that leads the home.
    this.#host.later(() => {
      if (this.#asked !== asked) return;
      asked.ticket = peers.ask(LOAD, this.#home, { revision: this.#revision, after: this.#loading?.after ?? 0 }, (page) => {
        if (this.#asked === asked) this.#onPage(page);
      });
    });
  }

  #onPage(page: Page | null): void {
    this.#asked = null;
    if (page === null || (this.#loading !== null && this.#loading.revision !== page.revision)) {
      this.reload();
      return;
    }
    if (page.rows !== null) {
      const loading = this.#loading ?? { state: new TopologyState(), revision: page.revision, after: 0 };
      apply(loading.state, page.rows);
      if (!page.isLast) {
        loading.after = page.rows[page.rows.length - 1][0];
        this.#loading = loading;
        this.#ask();
        return;
      }
      this.state = loading.state;
      this.version += 1;
    }
    this.#becomeCurrent(page.revision);
  }

  /** When the home is back, `reload` compares the revision with its own. */
  #onBorrowed({ state, revision }: Snapshot): void {
    if (this.#asked !== null) this.#host.peers.forget(this.#asked.ticket);
    this.#asked = null;
    this.state = state;
    this.version += 1;
    this.#becomeCurrent(revision);
  }

  #becomeCurrent(revision: number): void {
    this.#loading = null;
    this.#revision = revision;
    this.#isCurrent = true;
    this.isSettled = true;
    this.#onChanged();
  }
}

function apply(state: TopologyState, rows: readonly RowChange[]): void {
  for (const [id, row] of rows) {
    if (row === null) state.delete(id);
    else state.put(id, row);
  }
}
