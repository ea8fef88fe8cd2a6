import { splitSessionKey } from '../../../base/tenant-names.js';
import type { GroupLog } from '../../../journal/ports.js';
import { DROP } from '../../../telemetry/metrics/drops.js';
import { frameLength, topicBytesOf } from '../../../wire/frame/frame.js';
import type { ShardContext } from '../context.js';
import { delayWill } from '../delayed/delay-run.js';
import { isDelayedTopic } from '../delayed/delayed-topic.js';
import { mayPassUnstored } from '../intake/frame-checks.js';
import { groupOfTopic, PUBLISH } from '../publish/publish-in-group.js';
import { spreadFrame } from '../publish/spread.js';
import { NO_NUMBER } from '../tenants/tenants.js';
import { sendFormerWills } from './former-wills.js';
import { WillFences } from './will-fences.js';

/** A CONNECT waits at most this long for the client's will. */
const FENCE_MS_MAX = 5000;

/** A will leaves the row of its session and enters the outbox of the session's home in one entry. So it is published exactly once. */
export class HomeWills {
  readonly #context: ShardContext;
  readonly #log: GroupLog;
  readonly #fences = new WillFences();

  constructor(context: ShardContext, log: GroupLog) {
    this.#context = context;
    this.#log = log;
  }

  /** The clients of the wills that an earlier leader left in the outbox wait for them too. */
  start(): void {
    const { outbox } = this.#context;
    for (const [, , key] of outbox.waiting(this.#log, PUBLISH)) {
      if (key !== null && key !== '') outbox.whenSettled(this.#log, this.#fences.raise(key));
    }
    sendFormerWills(this.#context, this.#log, (key, frame) => this.send(key, frame));
  }

  /** @param will see `Change.wills`. */
  send(key: string, will: Uint8Array, tenantNumber: number = NO_NUMBER): void {
    const { tenant, clientId } = splitSessionKey(key);
    if (!this.#context.tenants.owns(tenant, tenantNumber)) return;
    const frame = will.subarray(0, frameLength(will, 0));
    const origin = frame.length < will.length ? will.subarray(frame.length) : null;
    const context = this.#context;
    const { outbox, journal } = context;
    const log = this.#log;
    const topicBytes = topicBytesOf(frame, 0);
    const topic = Buffer.from(topicBytes).toString();
    if (!outbox.hasRoom(log) && (!journal.hasReserve || outbox.isStalled(log))) {
      // The outbox cannot drain, and must not grow without limit. Those who are connected still hear of the will.
      context.counts[DROP.notStored] += 1;
      if (!isDelayedTopic(topic) && mayPassUnstored(context, tenant, frame)) spreadFrame(context, tenant, frame);
    } else if (isDelayedTopic(topic)) delayWill(context, log, tenant, clientId, topic, frame, origin);
    else {
      const target = groupOfTopic(context, tenant, topicBytes);
      if (target !== null) outbox.send(log, target, PUBLISH, [tenant, frame, key, origin, tenantNumber], this.#fences.raise(key));
    }
  }

  /** Calls `done` when the session's will is in its log. A full or slow disk does not keep the client out for long. */
  whenArrived(key: string, done: () => void): void {
    const fences = this.#fences;
    if (fences.has(key)) {
      const stopWaiting = this.#context.flow.patience.awaitRows(() => fences.lift(key), FENCE_MS_MAX);
      fences.after(key, stopWaiting);
    }
    fences.after(key, done);
  }
}
