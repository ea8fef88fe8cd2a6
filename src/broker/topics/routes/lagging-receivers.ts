import { matchesFilter } from '../../../base/filter-match.js';
import { routingName } from '../../../base/tenant-names.js';
import { COUNT } from '../../../telemetry/metrics/slots.js';
import type { Receiver, ShardId } from '../../core/model.js';
import type { Session } from '../clients/session.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { pause, resume } from '../flow/throttle.js';
import type { Audience } from '../ports.js';
import { isShared, partsOfShared } from '../shared/shared-keys.js';
import { unionOf } from './interest.js';
import type { Plan, ReceiverLag } from './ports.js';

/** Further lagging sessions of one shard are not announced. */
const SESSIONS_MAX = 256;
/** A publisher is read at least once in this many ticks, so that its keep-alive is answered. */
const HOLD_TICKS = 5;
/** A larger audience that keeps up is counted only once in a tick, so that a slow receiver does not add a loop to each publish. */
const COUNTED_ALWAYS_MAX = 64;

/*
  Publishers are paused only while most receivers of their topic lag. A shard lags if most of its own receivers do, and a topic lags if most
  of the shards that want it do. A shard pauses its own publishers for a receiver that it has (flow/throttle.ts). It cannot reach those of
  other shards, so it announces the filters that lag.
*/
export class LaggingReceivers implements ReceiverLag {
  readonly #context: ShardContext;
  readonly #filters = new Map<Session, string>();
  readonly #held: TopicConnection[] = [];
  /** The plans with large audiences that have kept up in this tick. */
  readonly #keepingUp = new Set<Plan>();
  #isChanged = false;
  #ticks = 0;

  constructor(context: ShardContext) {
    this.#context = context;
    context.broker.onLagEased = () => this.#release();
    context.extensions.push({ onTick: () => this.#onTick(), endTurn: () => this.#announce() });
  }

  isMajority(session: Session): boolean {
    const plan = this.#planOf(session);
    return plan.audience.lagsWithThisShard && this.#lagsHere(plan) && this.#holdsWithUnlisted(session.tenant, true);
  }

  announce(session: Session): boolean {
    if (this.#filters.has(session)) return true;
    if (this.#filters.size >= SESSIONS_MAX || !this.#lagsHere(this.#planOf(session))) return false;
    const { broker, run } = this.#context;
    const routing = routingName(session.tenant, run.topic);
    const filters = broker.subscriptionsOf(session).map(({ filter }) => (isShared(filter) ? partsOfShared(filter).filter : filter));
    this.#filters.set(session, filters.find((filter) => matchesFilter(filter, routing)) ?? routing);
    this.#isChanged = true;
    return true;
  }

  onCaughtUp(session: Session): void {
    if (this.#filters.delete(session)) this.#isChanged = true;
  }

  hold(connection: TopicConnection): void {
    if (connection.isHeldByLag || (connection.tenant !== null && !this.#holdsWithUnlisted(connection.tenant.name, false))) return;
    connection.isHeldByLag = true;
    this.#held.push(connection);
    this.#context.counts[COUNT.publishersPaused] += 1;
    pause(this.#context, connection);
  }

  /** The plan of the run in `context.run` may lack the shards with exact filters, whose receivers must not be slowed down by a few others. */
  #holdsWithUnlisted(tenant: string, countsThisShard: boolean): boolean {
    const { broker, routes, run } = this.#context;
    if (!routes.isEnabled) return true;
    const unlisted = routes.unlistedOf(tenant, run.topic);
    return unlisted !== null && broker.isLaggingAmong(routingName(tenant, run.topic), unlisted[0], countsThisShard);
  }

  #planOf({ tenant }: Session): Plan {
    const { plans, tenants, run } = this.#context;
    return plans.ofFrame(tenants.of(tenant), run.bytes, run.offset);
  }

  /** Whether most of this shard's receivers lag, with the members of shared subscriptions. */
  #lagsHere(plan: Plan): boolean {
    if (this.#keepingUp.has(plan)) return false;
    let count = 0;
    let lagging = 0;
    for (const receivers of plan.receivers) {
      count += receivers.length;
      lagging += countLagging(receivers);
    }
    for (const { members } of plan.audience.shared) {
      count += members.length;
      lagging += countLagging(members);
    }
    if (lagging * 2 > count) return true;
    if (count > COUNTED_ALWAYS_MAX) this.#keepingUp.add(plan);
    return false;
  }

  #onTick(): void {
    this.#keepingUp.clear();
    this.#ticks = this.#held.length === 0 ? 0 : this.#ticks + 1;
    if (this.#ticks >= HOLD_TICKS) this.#release();
  }

  #announce(): boolean {
    if (this.#isChanged) this.#context.broker.tellLagging([...new Set(this.#filters.values())]);
    this.#isChanged = false;
    return false;
  }

  #release(): void {
    this.#ticks = 0;
    for (const connection of this.#held.splice(0)) {
      connection.isHeldByLag = false;
      resume(this.#context, connection);
    }
  }
}

/** A receiver that stands still does not count as lagging. */
function countLagging(receivers: readonly Receiver<Session>[]): number {
  let lagging = 0;
  for (const { subscriber } of receivers) if (subscriber.slot >= 0 && !subscriber.isReady && !subscriber.isStalled) lagging += 1;
  return lagging;
}

/** Each shard that has a receiver, or a member of a shared subscription, has one vote on whether a topic lags. */
export function countVoters<S>(
  self: ShardId,
  { shards, shared, hasReceivers }: Pick<Audience<S>, 'shards' | 'shared' | 'hasReceivers'>,
): number {
  let voters = shards;
  for (const { peers } of shared) voters = unionOf(voters, peers);
  return voters.length + Number(hasReceivers && !voters.includes(self));
}
