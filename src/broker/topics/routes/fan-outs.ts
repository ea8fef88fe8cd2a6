import { DROP } from '../../../telemetry/metrics/drops.js';
import type { Receiver } from '../../core/model.js';
import type { FanOut, Protocol } from '../clients/protocol.js';
import type { Session } from '../clients/session.js';
import type { ShardContext } from '../context.js';
import { isKeptFrom, rightsOf } from '../sessions/rights.js';

/** A guarded fan-out forgets its decisions when those of the whole shard take this much memory. */
const DECISIONS_BYTES_MAX = 16 * 1024 * 1024;
const ENTRY_BYTES = 64;

/** Whether the current access rules have to see each topic for the session. One that is offline is checked when its client returns. */
export function needsGuard(context: ShardContext, session: Session): boolean {
  if (session.slot < 0) return false;
  rightsOf(context, session); // Brings `isGuarded` up to date.
  return session.isGuarded;
}

/** Makes the fan-outs of some receivers. */
export function compileFanOuts(context: ShardContext, receivers: readonly Receiver<Session>[]): FanOut[] {
  const open: Receiver<Session>[] = [];
  const guarded: Receiver<Session>[] = [];
  for (const receiver of receivers) (needsGuard(context, receiver.subscriber) ? guarded : open).push(receiver);
  return guarded.length === 0 ? fanOutsOf(open) : [...fanOutsOf(open), new GuardedFanOut(context, guarded)];
}

function fanOutsOf(receivers: readonly Receiver<Session>[]): FanOut[] {
  const byProtocol = new Map<Protocol, Receiver<Session>[]>();
  const apart: FanOut[] = [];
  for (const receiver of receivers) {
    const { protocol, retainedDelivery } = receiver.subscriber;
    const ofProtocol = byProtocol.get(protocol);
    if (retainedDelivery !== null) apart.push(retainedDelivery.fanOut(receiver));
    else if (ofProtocol === undefined) byProtocol.set(protocol, [receiver]);
    else ofProtocol.push(receiver);
  }
  return [...byProtocol].map(([protocol, some]) => protocol.fanOut(some)).concat(apart);
}

interface Decision {
  readonly fanOuts: readonly FanOut[];
  /** The positions of the receivers that get the messages. */
  readonly allowed: readonly number[];
  /** The messages that others did not get, since the last `settle`. */
  withheld: number;
}

/** Serves receivers whose access rules allow only a part of what they subscribed to. Those rules have to see each topic. */
class GuardedFanOut implements FanOut {
  readonly #context: ShardContext;
  readonly #receivers: readonly Receiver<Session>[];
  readonly #byTopic = new Map<string, Decision>();
  /** Topics that the same receivers may get share a decision. The key lists their positions. */
  readonly #byAllowed = new Map<string, Decision>();
  #bytes = 0;
  /** The part of `#bytes` that `#byTopic` takes. */
  #topicBytes = 0;
  /** The version of the access rules that `#byTopic` follows. */
  #rightsVersion: number;
  /** The decisions whose `withheld` is not 0, and when the last one rose. */
  #unsettled: Decision[] = [];
  #withheldAtMs = 0;

  constructor(context: ShardContext, receivers: readonly Receiver<Session>[]) {
    this.#context = context;
    this.#receivers = receivers;
    this.#rightsVersion = context.access.rights.version;
  }

  deliver(): void {
    const { run, counts, access } = this.#context;
    if (this.#rightsVersion !== access.rights.version) this.#forgetTopics();
    const topic = run.topic;
    const decision = this.#byTopic.get(topic) ?? this.#decide(topic);
    const denied = this.#receivers.length - decision.allowed.length;
    if (denied > 0) {
      counts[DROP.receiverDenied] += denied * run.count;
      if (decision.withheld === 0 && this.#unsettled.push(decision) === 1) this.#context.observers.withholding.add(this);
      decision.withheld += run.count;
      this.#withheldAtMs = this.#context.nowMs;
    }
    for (const fanOut of decision.fanOuts) fanOut.deliver();
  }

  /** Counts the withheld messages for each session. Doing that for each message would cost as much as delivering it to all. */
  settle(): void {
    if (this.#unsettled.length === 0) return;
    const received = new Float64Array(this.#receivers.length);
    let all = 0;
    for (const decision of this.#unsettled) {
      all += decision.withheld;
      for (const at of decision.allowed) received[at] += decision.withheld;
      decision.withheld = 0;
    }
    this.#unsettled = [];
    this.#context.observers.withholding.delete(this);
    for (const [at, { subscriber }] of this.#receivers.entries())
      if (received[at] < all) subscriber.openDrops().add(DROP.receiverDenied, all - received[at], this.#withheldAtMs);
  }

  release(): void {
    this.settle();
    for (const { fanOuts } of this.#byAllowed.values()) for (const fanOut of fanOuts) fanOut.release();
    this.#byAllowed.clear();
    this.#byTopic.clear();
    this.#context.plans.decisionBytes -= this.#bytes;
    this.#bytes = 0;
    this.#topicBytes = 0;
  }

  #forgetTopics(): void {
    this.#rightsVersion = this.#context.access.rights.version;
    this.#byTopic.clear();
    this.#context.plans.decisionBytes -= this.#topicBytes;
    this.#bytes -= this.#topicBytes;
    this.#topicBytes = 0;
  }

  #decide(topic: string): Decision {
    const context = this.#context;
    const receivers = this.#receivers;
    if (context.plans.decisionBytes > DECISIONS_BYTES_MAX) this.release();
    const allowed = [...receivers.keys()].filter((at) => !isKeptFrom(context, receivers[at].subscriber, { topic }));
    const key = allowed.join();
    const known = this.#byAllowed.get(key);
    const decision = known ?? { fanOuts: fanOutsOf(allowed.map((at) => receivers[at])), allowed, withheld: 0 };
    const bytes = topic.length + ENTRY_BYTES * (known === undefined ? 1 + allowed.length : 1);
    this.#byAllowed.set(key, decision);
    this.#byTopic.set(topic, decision);
    this.#bytes += bytes;
    this.#topicBytes += topic.length + ENTRY_BYTES;
    context.plans.decisionBytes += bytes;
    return decision;
  }
}
