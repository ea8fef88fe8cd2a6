import { durableSiblingOf } from '../../../journal/placement.js';
import type { GroupId, GroupLog } from '../../../journal/ports.js';
import { PUBLISH_RETAIN } from '../../../wire/frame/constants.js';
import { topicBytesOf } from '../../../wire/frame/frame.js';
import type { LogTarget } from '../../core/model.js';
import type { OutboxKind } from '../../core/outbox/ports.js';
import type { ShardContext } from '../context.js';
import { isOfMovingTopic, routeOf } from '../routes/route.js';
import { CATCH_ALL } from '../streams/definition.js';
import type { AwaitMore } from './await-all.js';
import { copyTarget } from './copies.js';
import { appendTaken } from './log-publish.js';
import { spreadWhenCommitted, takeOwnFrame } from './spread.js';

/* Copies of records (copies.ts) reach the log group of their topic through the outbox of the group that has the records. */

/** The frames are PUBLISH packets of MQTT 5. */
const COPIES: OutboxKind<readonly [tenant: string, frames: readonly Uint8Array[], tenantNumber?: number]> = { name: 'copies' };
/** The limits of one message of the outbox, which its target applies in one go. */
const FRAMES_MAX = 512;
const BYTES_MAX = 128 * 1024;

/** Collects the copies that one entry causes, so that each target group gets few messages. */
export class OutgoingCopies {
  readonly #context: ShardContext;
  readonly #source: GroupLog;
  readonly #tenant: string;
  readonly #awaitMore: AwaitMore;
  readonly #byGroup = new Map<GroupId, { readonly frames: Uint8Array[]; bytes: number }>();

  /** @param awaitMore is asked for each message, and told when the outbox knows its outcome. */
  constructor(context: ShardContext, source: GroupLog, tenant: string, awaitMore: AwaitMore) {
    this.#context = context;
    this.#source = source;
    this.#tenant = tenant;
    this.#awaitMore = awaitMore;
  }

  /** @param log of the frame's topic. */
  add(log: LogTarget, frame: Uint8Array): void {
    const group = durableSiblingOf(log.group);
    const open = this.#byGroup.get(group) ?? { frames: [], bytes: 0 };
    this.#byGroup.set(group, open);
    open.frames.push(frame);
    open.bytes += frame.length;
    if (open.frames.length >= FRAMES_MAX || open.bytes >= BYTES_MAX) this.#send(group, open.frames);
  }

  /** Writes the rest into the open entry of the source. */
  flush(): void {
    for (const [group, { frames }] of this.#byGroup) this.#send(group, frames);
  }

  #send(group: GroupId, frames: readonly Uint8Array[]): void {
    this.#byGroup.delete(group);
    const { outbox, tenants } = this.#context;
    outbox.send(this.#source, group, COPIES, [this.#tenant, frames, tenants.numberToStore(this.#tenant)], this.#awaitMore());
  }
}

export function handleCopies(context: ShardContext): void {
  context.outbox.handle(COPIES, ([tenant, frames, tenantNumber], log, source) => {
    if (context.tenants.wasDeleted(tenant, tenantNumber)) return true;
    if (!context.broker.knowsLiveInterest) return 'soon'; // Subscribers on other shards would miss them.
    if (context.journal.state !== 'writable') return false;
    if (frames.some((frame) => isOfMovingTopic(context, tenant, frame))) return 'soon';
    for (const frame of frames) if ((frame[0] & PUBLISH_RETAIN) !== 0) context.routes.onRetainedCopy(source, frame);
    storeCopies(context, log, tenant, frames);
    return true;
  });
}

function storeCopies(context: ShardContext, log: GroupLog, name: string, frames: readonly Uint8Array[]): void {
  const tenant = context.tenantOf(name);
  const moved = new OutgoingCopies(context, log, name, () => () => {});
  const unindexed: Uint8Array[] = [];
  // Clean sessions get the catch-all stream's records as copies too, and must find them in the log after a lost push.
  const catchAll = context.routes.isEnabled ? context.broker.filters.versions.resolver.find(name, CATCH_ALL)?.id : undefined;
  for (const frame of frames) {
    const topicBytes = topicBytesOf(frame, 0);
    takeOwnFrame(context, tenant, frame);
    const { log: target, durable, isUnheard } = routeOf(context, tenant, topicBytes);
    if (target === null) continue; // The tenant was deleted, with all its sessions.
    if (durableSiblingOf(target.group) !== log.id) moved.add(target, frame);
    else if (durable.length === 0 && (isUnheard || target.stream !== catchAll)) unindexed.push(frame);
    else appendTaken(context, tenant, copyTarget(context.journal, target, topicBytes));
  }
  moved.flush();
  spreadWhenCommitted(context, log, name, unindexed, 'stored');
}
