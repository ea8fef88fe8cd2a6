import type { LogTarget } from '../../core/model.js';
import type { Front } from '../../core/peers/ports.js';
import { CAUSE, type Cause } from '../cause.js';
import type { Receipt } from '../clients/receipts.js';
import type { RunNote } from '../intake/verdicts.js';
import {
  APPEND_PARTITION,
  APPEND_SESSION,
  APPEND_STREAM,
  APPEND_TICKET,
  FLAG_FOLLOWS,
  FLAG_FOR_OWN,
  FLAG_NO_LOCAL,
  FLAG_ONCE,
  longAt,
  NOTE_LENGTH_SHIFT,
  RUN_COUNT,
  RUN_FLAGS,
  RUN_LENGTH,
  RUN_OFFSET,
  RUN_ORDER,
  RUN_PUBLISHER,
  RUN_PUBLISHER_HASH,
  RUN_TENANT,
  setLong,
  versionAt,
} from '../messages/run-rows.js';
import type { RunView } from '../messages/run-view.js';
import { NO_PUBLISHER, OWN_FRONT } from '../ports.js';
import type { Plan } from '../routes/ports.js';
import type { Tenant } from '../tenants/tenants.js';
import { NO_SLAB, type Staging, type StagingSlab } from './staging.js';

/**
 * Describes a run on its way into a log group. Each shard fills one such object again for every run, so it is valid only during a call.
 * Only a run that is held, repeated or diverted gets a copy of its own.
 */
export class LoggedRun {
  slab: StagingSlab = NO_SLAB;
  offset = 0;
  length = 0;
  count = 0;
  version: 4 | 5 = 4;
  tenant!: Tenant;
  target!: LogTarget;
  /** The plan of the topic, if the caller has just looked it up. */
  plan: Plan | null = null;
  /** Null unless the stream stores origins or has a schema. */
  note: RunNote | null = null;
  /** The time of arrival on the publisher's shard, which orders the messages of different log groups. */
  orderUs = 0;
  /** See FLAG_FOLLOWS. */
  follows = false;
  /** The answer goes to the receipt if there is one, or else to the front with the ticket. With OWN_FRONT no answer is needed. */
  receipt: Receipt | null = null;
  from: Front = OWN_FRONT;
  ticket = 0;
  /** The publisher's connection on that front, and the hash of its client identifier. */
  publisher: number = NO_PUBLISHER;
  publisherHash = 0;
  /** The number of the publisher's session if that is persistent and the run has QoS 2, and otherwise 0. */
  sessionUid = 0;
  /** The number of that session if it has a matching subscription with No Local, and whether another subscription still gives it the run. */
  own = 0;
  isForOwn = false;
  /** Why the run is refused, where the outcome alone does not say it. */
  refusal: Cause = CAUSE.none;

  /** Stages frames of a view, and describes them as a run without a publisher. The caller releases `slab` once. */
  stage(staging: Staging, { bytes, version }: RunView, offset: number, length: number, count: number, isDirect = false): void {
    this.slab = staging.take(bytes, offset, length, isDirect);
    this.offset = staging.offset;
    this.length = length;
    this.count = count;
    this.version = version;
    this.plan = null;
    this.note = null;
    this.receipt = null;
    this.from = OWN_FRONT;
    this.publisher = NO_PUBLISHER;
    this.publisherHash = 0;
    this.sessionUid = 0;
    this.own = 0;
    this.isForOwn = false;
    this.follows = false;
  }

  /** Takes the numbers of an append row. The caller sets the slab, tenant, target, note, receipt and front. */
  readRow(words: Int32Array, at: number): void {
    const flags = words[at + RUN_FLAGS];
    const session = (flags & (FLAG_ONCE | FLAG_NO_LOCAL)) === 0 ? 0 : longAt(words, at + APPEND_SESSION);
    this.offset = words[at + RUN_OFFSET];
    this.length = words[at + RUN_LENGTH] - (flags >>> NOTE_LENGTH_SHIFT);
    this.count = words[at + RUN_COUNT];
    this.version = versionAt(words, at);
    this.plan = null;
    this.orderUs = longAt(words, at + RUN_ORDER);
    this.ticket = words[at + APPEND_TICKET];
    this.publisher = words[at + RUN_PUBLISHER];
    this.publisherHash = words[at + RUN_PUBLISHER_HASH];
    this.sessionUid = (flags & FLAG_ONCE) === 0 ? 0 : session;
    this.own = (flags & FLAG_NO_LOCAL) === 0 ? 0 : session;
    this.isForOwn = (flags & FLAG_FOR_OWN) !== 0;
    this.follows = (flags & FLAG_FOLLOWS) !== 0;
  }

  /** Writes the append row of the run, without its note. */
  writeRow(words: Int32Array, at: number, ticket: number): void {
    const { sessionUid, own, target } = this;
    words[at + RUN_OFFSET] = this.offset;
    words[at + RUN_LENGTH] = this.length;
    words[at + RUN_COUNT] = this.count;
    words[at + RUN_FLAGS] =
      this.version |
      (sessionUid === 0 ? 0 : FLAG_ONCE) |
      (own === 0 ? 0 : FLAG_NO_LOCAL) |
      (this.isForOwn ? FLAG_FOR_OWN : 0) |
      (this.follows ? FLAG_FOLLOWS : 0);
    words[at + RUN_TENANT] = this.tenant.number;
    words[at + RUN_PUBLISHER] = this.publisher;
    words[at + RUN_PUBLISHER_HASH] = this.publisherHash;
    setLong(words, at + RUN_ORDER, this.orderUs);
    words[at + APPEND_TICKET] = ticket;
    words[at + APPEND_STREAM] = target.stream;
    words[at + APPEND_PARTITION] = target.partition;
    setLong(words, at + APPEND_SESSION, sessionUid === 0 ? own : sessionUid);
  }

  /** Returns a copy that outlives the call. A receipt keeps the frames until the run is answered; without one the caller must keep them. */
  copy(): LoggedRun {
    const copy = Object.assign(new LoggedRun(), this);
    copy.plan = null;
    return copy;
  }
}
