import type { Front } from '../../../broker/core/peers/ports.js';
import { Binding, Exchange, Queue } from './graph.js';
import { BORROW, type LoadRequest, MESSAGE_BYTES_MAX, MESSAGE_ROWS_MAX, OFFER, type Page, type TopologyHost } from './requests.js';
import { bindingRow, exchangeRow, packRow, policyRow, queueRow, type Row, type RowChange, readApplied } from './rows.js';
import { type Item, TopologyState } from './state.js';

/*
  A front that starts while the home is down would have no topology, and so could serve no queue of any lane. It borrows the copy of another
  front instead. A home that is down changes nothing, so that copy is as good here as where it came from.

    front without a copy                 other fronts
      OFFER, to all              -->     the revision of their copy, if they use one
      BORROW, page by page       -->     only the front with the highest revision
*/

/** A front that has not answered an offer by then is left out. A lender has this time for each page. */
const ANSWER_MS_MAX = 2000;
/** The pause after an attempt that got no copy. */
const RETRY_MS = 1000;
/** Limits the borrowers whose position is remembered. Any other has its position searched again. */
const READERS_MAX = 64;

/** A whole topology. */
export interface Snapshot {
  readonly state: TopologyState;
  readonly revision: number;
}

interface Attempt {
  deadlineMs: number;
  /** The fronts that have not answered the offer; null once a lender is chosen. */
  unanswered: Set<Front> | null;
  best: { readonly front: Front; readonly revision: number } | null;
}

/** Gets a copy of the topology from another front. */
export class Borrower {
  /** An attempt since the last `cancel` has ended without a copy. */
  hasFailed = false;
  readonly #host: Pick<TopologyHost, 'peers' | 'clock'>;
  readonly #onBorrowed: (snapshot: Snapshot) => void;
  /** The fronts that owe an answer to an offer. They are not asked again, so that a silent one gathers no requests. */
  readonly #asked = new Set<Front>();
  #attempt: Attempt | null = null;
  #notBeforeMs = 0;

  constructor(host: Pick<TopologyHost, 'peers' | 'clock'>, onBorrowed: (snapshot: Snapshot) => void) {
    this.#host = host;
    this.#onBorrowed = onBorrowed;
  }

  /** Call it regularly while a copy is needed. @param revisionMin an older copy would undo changes that this front has served. */
  proceed(revisionMin: number): void {
    const nowMs = this.#host.clock.monotonicMs();
    const attempt = this.#attempt;
    if (attempt === null) {
      if (nowMs >= this.#notBeforeMs) this.#askForOffers(revisionMin);
    } else if (nowMs >= attempt.deadlineMs) {
      if (attempt.unanswered === null) this.#fail();
      else this.#chooseLender(attempt);
    }
  }

  cancel(): void {
    this.#attempt = null;
    this.#notBeforeMs = 0;
    this.hasFailed = false;
  }

  #askForOffers(revisionMin: number): void {
    const { peers, clock } = this.#host;
    const fronts = peers.fronts.filter((front) => front !== peers.self && !this.#asked.has(front));
    const attempt: Attempt = { deadlineMs: clock.monotonicMs() + ANSWER_MS_MAX, unanswered: new Set(fronts), best: null };
    this.#attempt = attempt;
    if (fronts.length === 0) this.#fail();
    for (const front of fronts) {
      this.#asked.add(front);
      peers.askFront(OFFER, front, null, (revision) => {
        this.#asked.delete(front);
        if (this.#attempt !== attempt || attempt.unanswered === null) return;
        if (revision !== null && revision >= revisionMin && revision > (attempt.best?.revision ?? -1)) attempt.best = { front, revision };
        attempt.unanswered.delete(front);
        if (attempt.unanswered.size === 0) this.#chooseLender(attempt);
      });
    }
  }

  #chooseLender(attempt: Attempt): void {
    attempt.unanswered = null;
    if (attempt.best === null) this.#fail();
    else this.#askForPage(attempt, attempt.best.front, { state: new TopologyState(), revision: attempt.best.revision }, 0);
  }

  #askForPage(attempt: Attempt, lender: Front, snapshot: Snapshot, after: number): void {
    const { peers, clock } = this.#host;
    attempt.deadlineMs = clock.monotonicMs() + ANSWER_MS_MAX;
    peers.askFront(BORROW, lender, { revision: snapshot.revision, after }, (page) => {
      if (this.#attempt !== attempt) return;
      if (page === null || page.rows === null) {
        this.#fail();
        return;
      }
      for (const [id, row] of page.rows) if (row !== null) snapshot.state.put(id, row);
      if (page.isLast) {
        this.cancel();
        this.#onBorrowed(snapshot);
      } else this.#askForPage(attempt, lender, snapshot, page.rows[page.rows.length - 1][0]);
    });
  }

  #fail(): void {
    this.#attempt = null;
    this.#notBeforeMs = this.#host.clock.monotonicMs() + RETRY_MS;
    this.hasFailed = true;
  }
}

/** Reads pages from the copy of this front. */
export class Lender {
  /** The rest of the items after each page that was sent, by the revision and the page's last id. */
  readonly #readers = new Map<string, Iterator<[number, Item]>>();

  /** @returns null if the copy has another revision than the request. */
  readPage({ state, revision }: Snapshot, request: LoadRequest): Page | null {
    if (request.revision !== revision) return null;
    const key = `${revision}.${request.after}`;
    const items = this.#readers.get(key) ?? state.items.entries();
    this.#readers.delete(key);
    const rows: RowChange[] = [];
    for (let bytes = 0; rows.length < MESSAGE_ROWS_MAX && bytes < MESSAGE_BYTES_MAX;) {
      const { done, value } = items.next();
      if (done) return { revision, rows, isLast: true };
      const [id, item] = value;
      if (id <= request.after) continue;
      const row = packRow(rowOf(item));
      rows.push([id, row]);
      bytes += row.length;
    }
    const [oldest] = this.#readers.keys();
    if (this.#readers.size >= READERS_MAX) this.#readers.delete(oldest);
    this.#readers.set(`${revision}.${rows[rows.length - 1][0]}`, items);
    return { revision, rows, isLast: false };
  }

  /** The copy is replaced, and the readers must not keep the old one in memory. */
  forgetReaders(): void {
    this.#readers.clear();
  }
}

/** A copy does not keep the bytes of its rows, so they are written again. */
function rowOf(item: Item): Row {
  if (item instanceof Binding) return bindingRow(item.source.vhostId, item.spec);
  if (item instanceof Queue) return queueRow(item.vhostId, item.entry, readApplied(item.applied));
  if (item instanceof Exchange) return exchangeRow(item.vhostId, item.entry, readApplied(item.applied));
  return policyRow(item.vhostId, item.spec);
}
