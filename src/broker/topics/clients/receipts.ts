import { assert } from '../../../base/assert.js';
import type { Cause } from '../cause.js';
import { APPENDED, type Appended } from '../publish/appended.js';
import type { StagingSlab } from '../publish/staging.js';
import type { Tenant } from '../tenants/tenants.js';
import type { Session } from './session.js';
import type { TopicConnection } from './topic-connection.js';

/** A run whose outcome differs from that of its receipt. */
export interface ReceiptException {
  readonly offset: number;
  readonly length: number;
  readonly count: number;
  readonly outcome: Appended;
  /** Why the run was refused, where the outcome alone does not say it. */
  readonly refusal: Cause;
}

/**
 * The acknowledgements that a publisher is owed for adjacent frames of one turn, whatever their topics are. It counts the runs that have
 * no outcome yet, so a connection waits only for the log groups that it wrote to.
 */
export class Receipt {
  /** The frames. The receipt of a record batch has none. */
  slab: StagingSlab | null = null;
  offset = 0;
  length = 0;
  count = 0;
  version: 4 | 5 = 4;
  tenant: Tenant | null = null;
  /** The publisher, which may have gone since. It is null if no client waits. */
  connection: TopicConnection | null = null;
  session: Session | null = null;
  /** The QoS to acknowledge. With 0 the receipt is not in the line of its connection. */
  ackQos: 0 | 1 | 2 = 0;
  /** A reason code of the publisher's protocol, or 0. */
  ackReason = 0;
  /** This shard knew of no subscriber when the frames came. In a cluster their leaders may know one. */
  mayBeUnheard = false;
  /** The acknowledgement says that the topic has no subscribers. The first stored run decides that, and sets `hasStoredRun`. */
  isUnheard = false;
  hasStoredRun = false;
  /** The receipt counts in `Session.pendingQos2`. */
  isPendingQos2 = false;
  /** The runs have QoS 0, and pass through a log group only to keep their order (publish/passing-runs.ts). */
  isPassing = false;
  /** The receipt has one run, and its answer says whether that was retained (publish/report-unretained.ts). */
  reportsUnretained = false;
  /** The runs and other events that the receipt still waits for. */
  waits = 0;
  exceptions: ReceiptException[] | null = null;
  /** For a receipt without a client: its callback, the outcome of a run that failed, and the offset of its record if that is known. */
  onOutcome: ((outcome: Appended, recordOffset: number) => void) | null = null;
  outcome: Appended = APPENDED.durable;
  recordOffset = -1;
  /** One until the receipt is answered, and one for each of its runs that was acknowledged before its commit. */
  users = 0;
  /** The stamp of its first run while it is among `Receipts.oldestUs`, and otherwise 0. Those receipts form a list by their stamps. */
  orderUs = 0;
  older: Receipt | null = null;
  newer: Receipt | null = null;
  /** The next receipt in the line of the connection, or in the pool. */
  next: Receipt | null = null;
}

/** The receipts of one connection that are not acknowledged yet, in their order. */
export class UnacknowledgedRuns {
  #first: Receipt | null = null;
  #last: Receipt | null = null;
  /** Messages in the line, and those of them that have QoS 1. */
  length = 0;
  ofQos1 = 0;
  /** For publish/passing-runs.ts: a mask of the log groups of unanswered runs, the passing runs, and their bytes since there were none. */
  groups = 0;
  passing = 0;
  passingBytes = 0;
  /** The number of receipts with a stamp, and the common log group and lane of their runs. See publish/connection-order.ts. */
  ordered = 0;
  group = 0;
  lane = 0;

  push(receipt: Receipt): void {
    assert(receipt.next === null && receipt !== this.#last, 'a receipt stands in one line, once');
    if (this.#last === null) this.#first = receipt;
    else this.#last.next = receipt;
    this.#last = receipt;
    this.count(receipt, receipt.count);
  }

  /** Notes that a receipt of the line has more messages, or fewer. */
  count({ ackQos }: Receipt, messages: number): void {
    this.length += messages;
    if (ackQos === 1) this.ofQos1 += messages;
  }

  /** Removes the oldest receipt, unless it still waits. */
  shiftReady(): Receipt | null {
    const receipt = this.#first;
    if (receipt === null || receipt.waits > 0) return null;
    this.#first = receipt.next;
    if (this.#first === null) this.#last = null;
    receipt.next = null;
    this.count(receipt, -receipt.count);
    return receipt;
  }
}

/** The pool of a shard's receipts. */
export class Receipts {
  /** The receipt that the next run may join. It is the newest one, is of this turn, and still waits. */
  open: Receipt | null = null;
  #free: Receipt | null = null;
  #oldest: Receipt | null = null;
  #newest: Receipt | null = null;

  /** The lowest stamp of the runs that keep their connection's order and have no outcome yet. Infinite if there are none. */
  get oldestUs(): number {
    return this.#oldest === null ? Number.POSITIVE_INFINITY : this.#oldest.orderUs;
  }

  /** Stamps must rise from call to call. */
  beginOrdered(receipt: Receipt, orderUs: number): void {
    receipt.orderUs = orderUs;
    receipt.older = this.#newest;
    if (this.#newest === null) this.#oldest = receipt;
    else this.#newest.newer = receipt;
    this.#newest = receipt;
  }

  endOrdered(receipt: Receipt): void {
    const { older, newer } = receipt;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    receipt.orderUs = 0;
    receipt.older = null;
    receipt.newer = null;
  }

  /** Returns a receipt that waits for one event. */
  take(): Receipt {
    const receipt = this.#free ?? new Receipt();
    this.#free = receipt.next;
    this.open = null;
    receipt.next = null;
    receipt.waits = 1;
    receipt.users = 1;
    return receipt;
  }

  give(receipt: Receipt): void {
    receipt.slab = null;
    receipt.tenant = null;
    receipt.connection = null;
    receipt.session = null;
    receipt.ackQos = 0;
    receipt.ackReason = 0;
    receipt.mayBeUnheard = false;
    receipt.isUnheard = false;
    receipt.hasStoredRun = false;
    receipt.isPendingQos2 = false;
    receipt.isPassing = false;
    receipt.reportsUnretained = false;
    receipt.exceptions = null;
    receipt.onOutcome = null;
    receipt.outcome = APPENDED.durable;
    receipt.recordOffset = -1;
    receipt.next = this.#free;
    this.#free = receipt;
  }
}
