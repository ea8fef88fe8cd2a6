import { DROP } from '../../../telemetry/metrics/drops.js';
import { PUBLISH_RETAIN } from '../../../wire/frame/constants.js';
import { topicHashOf } from '../../../wire/frame/frame.js';
import type { ShardId } from '../../core/model.js';
import { topicConnectionAt } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { PushRows } from '../messages/push-rows.js';
import {
  PASSES_MAX,
  PASSES_SHIFT,
  PUSH_FRONT,
  PUSH_LOG_GROUP,
  PUSH_SHARED_GROUP,
  RUN_FLAGS,
  RUN_OFFSET,
  RUN_PUBLISHER,
  RUN_TENANT,
  RUN_WORDS,
  type RunRows,
} from '../messages/run-rows.js';
import type { RunView } from '../messages/run-view.js';
import { NO_GROUP } from '../ports.js';
import type { Plan } from '../routes/ports.js';
import type { Tenant } from '../tenants/tenants.js';
import { deliverToPersistent } from './deliver-missed.js';
import type { LivePushes } from './live-pushes.js';

/** Delivers the batches of runs that other shards push to this front. Only a message for a shared subscription may travel further. */
export class ForwardedRuns {
  readonly #context: ShardContext;
  readonly #pushes: LivePushes;
  readonly #rows = new PushRows(0);
  /** The adjacent rows with one plan that have not been passed on yet, from word `#first` to word `#end`. */
  #plan: Plan | null = null;
  #first = 0;
  #end = 0;

  constructor(context: ShardContext, pushes: LivePushes) {
    this.#context = context;
    this.#pushes = pushes;
    this.#rows.loadPublisher = (at, run) => this.#loadPublisher(at, run);
  }

  take(from: ShardId, { words, bytes, space }: RunRows, first: number, end: number): void {
    const context = this.#context;
    const { deliveries, gathering, plans, tenants } = context;
    const rows = this.#rows;
    rows.words = words;
    rows.bytes = bytes;
    rows.space = space;
    let tenant: Tenant | null = null;
    deliveries.open();
    for (let at = first; at < end; at += RUN_WORDS) {
      if (words[at + PUSH_SHARED_GROUP] !== NO_GROUP) {
        this.#endStretch(from);
        this.#deliverToMember(from, at);
        continue;
      }
      const offset = words[at + RUN_OFFSET];
      if (words[at + PUSH_LOG_GROUP] < 0 && (bytes[offset] & PUBLISH_RETAIN) !== 0) context.routes.onRetainedFrom(from, bytes, offset);
      if (tenant?.number !== words[at + RUN_TENANT]) tenant = tenants.ofNumber(words[at + RUN_TENANT]);
      if (tenant === null) continue; // No client of that tenant was ever here.
      const plan = plans.ofFrame(tenant, bytes, offset);
      const isAdmitted = this.#pushes.admit(tenant, rows, at);
      if (!isAdmitted || plan !== this.#plan || at !== this.#end) this.#endStretch(from);
      if (isAdmitted) {
        if (this.#plan === null) this.#first = at;
        this.#plan = plan;
        this.#end = at + RUN_WORDS;
      } else {
        gathering.flushAll();
        rows.load(at, context.run);
        deliverToPersistent(context, plan);
      }
    }
    this.#endStretch(from);
    deliveries.close();
    rows.forget();
  }

  #endStretch(from: ShardId): void {
    if (this.#plan !== null) this.#context.gathering.addRows(this.#plan, this.#rows, this.#first, this.#end, from);
    this.#plan = null;
  }

  #deliverToMember(from: ShardId, at: number): void {
    const context = this.#context;
    const { run } = context;
    const { memberChoice: choice } = context.shared;
    context.deliveries.flush();
    context.gathering.flush();
    this.#rows.load(at, run);
    choice.askForFrame(run.bytes, run.offset, topicHashOf(run.bytes, run.offset), run.publisherHash, run.qos);
    const member = context.broker.sharedMember(this.#rows.words[at + PUSH_SHARED_GROUP], choice);
    const isFree = member !== null && choice.isFree(member);
    if (!isFree && this.#maybePassOn(from, at)) return;
    if (member === null) context.counts[DROP.groupEmpty] += 1;
    else if (!isFree && choice.isForbidden(member.subscriber)) context.counts[DROP.receiverDenied] += 1;
    else member.subscriber.protocol.fanOutToOne(member).deliver();
  }

  /** Sends the row on to a shard that has a free member, as far as this shard knows. @returns false if the message stays here. */
  #maybePassOn(from: ShardId, at: number): boolean {
    const context = this.#context;
    const { words } = this.#rows;
    const group = context.broker.sharedGroup(words[at + PUSH_SHARED_GROUP]);
    if (group === undefined) return false;
    const to = group.shardToPassTo(context.shared.memberChoice, from, (words[at + RUN_FLAGS] >> PASSES_SHIFT) & PASSES_MAX);
    // The publisher cannot be held back from here, so a congested link would end up dropping the message.
    if (to < 0 || context.isLinkFull({ from: to })) return false;
    words[at + PUSH_SHARED_GROUP] = group.numberOn(to);
    words[at + RUN_FLAGS] += 1 << PASSES_SHIFT;
    context.runLinks.forward(to, this.#rows, at, at + RUN_WORDS);
    return true;
  }

  #loadPublisher(at: number, run: RunView): void {
    const { connections, peers } = this.#context;
    const { words } = this.#rows;
    const publisher = words[at + PUSH_FRONT] === peers.self ? words[at + RUN_PUBLISHER] : -1;
    const connection = publisher < 0 ? null : topicConnectionAt(connections, publisher);
    if (connection === null || connection.openedUs >= run.orderUs) return;
    run.connection = connection.id;
    run.session = connection.session;
  }
}
