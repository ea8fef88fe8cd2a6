import type { CommitNumber, GroupId, GroupLog, OpenBatch } from '../../../journal/ports.js';
import type { Receipt } from '../clients/receipts.js';
import { PushRows } from '../messages/push-rows.js';
import {
  FLAG_FOLLOWS,
  PUSH_FRONT,
  PUSH_LOG_GROUP,
  PUSH_SEQUENCE,
  PUSH_SHARED_GROUP,
  RUN_COUNT,
  RUN_FLAGS,
  RUN_LENGTH,
  RUN_OFFSET,
  RUN_ORDER,
  RUN_PUBLISHER,
  RUN_PUBLISHER_HASH,
  RUN_TENANT,
  RUN_WORDS,
  setLong,
} from '../messages/run-rows.js';
import type { RunView } from '../messages/run-view.js';
import { NO_GROUP, NOT_LOGGED } from '../ports.js';
import type { Plan } from '../routes/ports.js';
import type { Tenant } from '../tenants/tenants.js';
import { APPENDED } from './appended.js';
import type { LoggedRun } from './logged-run.js';
import type { Staging, StagingSlab } from './staging.js';

/** The number of a part must fit into a byte. */
const PAGE_ROWS = 256;
const SPARE_PAGES_MAX = 64;
const HINTS = 64;

/** From this mean length on, frames cost a shard more to write than to commit. */
export const LONG_FRAME_BYTES: number = 16 * 1024;

/** The bits of a row's state. A row is finished when it waits for nothing. */
export const WAITS_FOR_COMMIT = 0x01;
export const WAITS_FOR_RETAINED = 0x02;
/** The answer does not wait for the commit. */
export const IS_EARLY = 0x04;
export const IS_ANSWERED = 0x08;
/** The topic has left the log group (`LogTarget.isLate`). */
export const IS_LATE = 0x10;
/** The run has QoS 2 and a persistent session, so it is not refused while the disk may have it. */
export const IS_ONCE = 0x20;
/** The run is committed, and the shards of its subscribers are behind (links/answer-waits.ts). */
export const WAITS_FOR_SHARDS = 0x40;

/** The rows of a page that share a record batch, and so become durable or are lost together. */
export interface PagePart {
  readonly log: GroupLog;
  readonly group: GroupId;
  readonly commit: CommitNumber;
  /** Null for runs that get no record. */
  readonly batch: OpenBatch | null;
  readonly tenant: Tenant | null;
  /** The state is `durable` or `lost` only while the rows are being delivered or refused. */
  state: 'waiting' | 'durable' | 'lost' | 'over';
}

/** Runs that wait for their commits on their leader, in the order of their arrival. Their frames are in one slab. */
export class WaitingPage {
  /** Push rows. Until the commit, the sequence of a row is the index of its first record in the batch. */
  readonly rows: PushRows = new PushRows(PAGE_ROWS);
  readonly parts: PagePart[] = [];
  readonly partOf: Uint8Array = new Uint8Array(PAGE_ROWS);
  readonly states: Uint8Array = new Uint8Array(PAGE_ROWS);
  readonly outcomes: Uint8Array = new Uint8Array(PAGE_ROWS);
  /** A row is answered by its receipt, or else by its ticket if it names a front. */
  readonly receipts: (Receipt | null)[] = new Array<Receipt | null>(PAGE_ROWS).fill(null);
  readonly tickets: Int32Array = new Int32Array(PAGE_ROWS);
  /** The plans are valid while `Plans.version` equals `planVersion`. */
  readonly plans: (Plan | null)[] = new Array<Plan | null>(PAGE_ROWS).fill(null);
  planVersion = 0;
  slab: StagingSlab | null = null;
  size = 0;
  unfinished = 0;
  hasLongFrames = false;
  /** The part that was used last, by the low bits of its log group. */
  readonly #hints = new Uint8Array(HINTS);

  constructor() {
    this.rows.loadPublisher = (at, run) => {
      run.publisherFront = this.rows.words[at + PUSH_FRONT];
      run.publisher = this.rows.words[at + RUN_PUBLISHER];
      loadLocalPublisher(run, this.receipts[at / RUN_WORDS]);
    };
  }

  /** Adds a row with its part and state. @returns its number. */
  begin(log: GroupLog, commit: CommitNumber, batch: OpenBatch | null, tenant: Tenant | null, state: number): number {
    const { parts, size: row } = this;
    const hint = log.id & (HINTS - 1);
    let index = this.#hints[hint];
    const part = index < parts.length ? parts[index] : null;
    if (part?.batch !== batch || part.log !== log || part.commit !== commit || part.tenant !== tenant || part.state !== 'waiting') {
      index = parts.push({ log, group: log.id, commit, batch, tenant, state: 'waiting' }) - 1;
      this.#hints[hint] = index;
    }
    this.partOf[row] = index;
    this.states[row] = state | WAITS_FOR_COMMIT;
    this.outcomes[row] = APPENDED.durable;
    this.size = row + 1;
    this.unfinished += 1;
    return row;
  }
}

/** Names the publisher of a run if it is a client of this shard. */
export function loadLocalPublisher(run: RunView, receipt: Receipt | null): void {
  if (receipt === null) return;
  const { connection, session } = receipt;
  run.session = session; // Also if its client has another connection by now.
  if (connection !== null && connection.session === session) run.connection = connection.id;
}

/** Everything that waits for the commits of this shard's log groups, as pages of rows. committed-runs.ts delivers and answers them. */
export class WaitingRuns {
  /** The pages with unfinished rows, the oldest first. */
  readonly pages: WaitingPage[] = [];
  /** The row that was added last is in the last page. */
  lastRow = 0;
  readonly #staging: Staging;
  readonly #spare: WaitingPage[] = [];

  constructor(staging: Staging) {
    this.#staging = staging;
  }

  /** Adds a run. @param batch has its records from `recordIndex` on; null if it only follows the group's earlier runs. */
  add(run: LoggedRun, log: GroupLog, batch: OpenBatch | null, recordIndex: number, state: number, planVersion: number): WaitingPage {
    const page = this.#pageFor(run.slab, planVersion);
    const flags = (run.target.isLate === true ? IS_LATE : 0) | (run.sessionUid === 0 ? 0 : IS_ONCE);
    const row = page.begin(log, batch === null ? log.writtenCommit : batch.commit, batch, run.tenant, state | flags);
    const { words } = page.rows;
    const at = row * RUN_WORDS;
    words[at + RUN_OFFSET] = run.offset;
    words[at + RUN_LENGTH] = run.length;
    words[at + RUN_COUNT] = run.count;
    words[at + RUN_FLAGS] = run.version | (run.follows ? FLAG_FOLLOWS : 0);
    words[at + RUN_TENANT] = run.tenant.number;
    words[at + RUN_PUBLISHER] = run.publisher;
    words[at + RUN_PUBLISHER_HASH] = run.publisherHash;
    setLong(words, at + RUN_ORDER, run.orderUs);
    words[at + PUSH_FRONT] = run.from;
    words[at + PUSH_LOG_GROUP] = batch === null ? NOT_LOGGED : log.id;
    words[at + PUSH_SHARED_GROUP] = NO_GROUP;
    words[at + PUSH_SEQUENCE] = recordIndex;
    words[at + PUSH_SEQUENCE + 1] = 0;
    page.hasLongFrames ||= run.length >= run.count * LONG_FRAME_BYTES;
    page.tickets[row] = run.ticket;
    page.receipts[row] = run.receipt;
    page.plans[row] = run.plan;
    this.lastRow = row;
    return page;
  }

  /** Adds a row without frames, which settles the receipt of a record batch after the messages of that batch are delivered. */
  addReceipt(receipt: Receipt, batch: OpenBatch): void {
    const page = this.#pageFor(null, -1);
    const row = page.begin(batch.partition.group, batch.commit, batch, null, 0);
    page.rows.words[row * RUN_WORDS + RUN_COUNT] = 0;
    page.receipts[row] = receipt;
  }

  /** Gives up the pages whose rows are all finished. It must not be called during a walk over the pages. */
  releaseFinished(): void {
    const { pages } = this;
    let kept = 0;
    for (const page of pages) {
      if (page.unfinished > 0) pages[kept++] = page;
      else this.#release(page);
    }
    if (kept < pages.length) pages.length = kept;
  }

  #pageFor(slab: StagingSlab | null, planVersion: number): WaitingPage {
    const { pages } = this;
    let page = pages.length > 0 ? pages[pages.length - 1] : null;
    if (page === null || page.size === PAGE_ROWS || (page.slab !== slab && page.slab !== null && slab !== null)) {
      page = this.#spare.pop() ?? new WaitingPage();
      pages.push(page);
    }
    if (page.slab === null && slab !== null) {
      slab.users += 1;
      page.slab = slab;
      page.rows.bytes = slab.bytes;
      page.rows.space = slab.space;
      page.planVersion = planVersion;
    }
    return page;
  }

  #release(page: WaitingPage): void {
    if (page.slab !== null) this.#staging.release(page.slab);
    page.slab = null;
    page.rows.forgetFrames();
    page.plans.fill(null, 0, page.size);
    page.parts.length = 0;
    page.size = 0;
    page.hasLongFrames = false;
    if (this.#spare.length < SPARE_PAGES_MAX) this.#spare.push(page);
  }
}
