import { SeededRandom } from '../../../../src/base/random.js';
import { BRIEF, ORDERS } from '../machine/settings.js';
import {
  type Action,
  type Fault,
  isBrokerFault,
  type MqttProfile,
  type Plan,
  type Step,
  TIER_FAULTS,
  type Tier,
  type TierSetup,
} from '../plan.js';

/** Clients subscribe at the first time, and are gone again at the second. */
const SUBSCRIBE_MS = 500;
const LEAVE_MS = 850;
/** Consumers read from the store once records are evicted. Sessions and queues do so only when the segments are rewritten, which takes longer. */
const EVICTED_MS = 3000;
const REWRITTEN_MS = 10_500;
/** The readers come back within this time, and faults strike then. */
const RETURN_MS = 400;
/** Each reads from its own place in the log. The last two are members of shared queues. */
const SLEEPERS = ['t/#', 't/orders/+', 't/1', '$share/sleepers-a/t/#', '$share/sleepers-b/t/orders/0'];

/**
 * Adds tiering to a plan: the tiers of its streams, readers that come late enough to need the store, records that expire, and faults of the
 * store. It has random numbers of its own, so the other steps are those that the seed has without tiers.
 */
export function withTiers(plan: Plan, tiers: readonly Tier[], allowed: readonly Fault[]): Plan {
  const random = new SeededRandom(plan.seed ^ 0x5eed_71e2);
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)];
  const endMs = plan.steps.at(-1)?.atMs ?? LEAVE_MS;
  const anyTime = (): number => LEAVE_MS + random.below(Math.ceil(endMs) - LEAVE_MS + 1);
  const steps: Step[] = [...plan.steps];
  const add = (atMs: number, action: Action): void => void steps.push({ ...action, atMs });
  const profiles: Record<string, MqttProfile> = { ...plan.profiles };
  const returnMs = REWRITTEN_MS + random.below(1000);
  const aroundReturn = (): number => returnMs + random.below(RETURN_MS);

  for (const [at, filter] of SLEEPERS.entries()) {
    const client = `sleeper-${at}`;
    profiles[client] = { version: pick([4, 5] as const), isPersistent: true, latencyMs: 0.5, receiveMax: pick([2, 20, 1000]), will: null };
    add(SUBSCRIBE_MS, { kind: 'subscribe', client, filter, qos: 2 });
    add(LEAVE_MS, { kind: 'hop', client, how: 'close', awayMs: aroundReturn() - LEAVE_MS });
  }
  add(pick([EVICTED_MS + anyTime() / 2, aroundReturn()]), { kind: 'consume', client: 'late consumer' });
  for (let count = 0; count < 24; count += 1) add(anyTime(), { kind: 'produce-brief', partition: random.below(BRIEF.partitions) });
  const earlier = plan.steps.filter(({ kind }) => isBrokerFault(kind));
  for (let count = earlier.length === 0 ? 0 : pick([0, 1, 2]); count > 0; count -= 1) add(aroundReturn(), pick(earlier));

  const faults = TIER_FAULTS.filter((fault) => allowed.includes(fault));
  for (let count = faults.length === 0 ? 0 : pick([1, 2, 4]); count > 0; count -= 1) {
    const kind = pick(faults);
    if (kind === 'change-tier') add(anyTime(), { kind, stream: pick([ORDERS.name, 'mqtt']), tier: pick(['off', ...tiers, ...tiers]) });
    else
      add(pick([anyTime(), anyTime(), aroundReturn() - RETURN_MS / 2]), {
        kind,
        forMs: pick(kind === 'store-away' ? [100, 1000, 3000, 12_000] : [300, 1500, 3000]),
      });
  }

  const tiering: TierSetup = {
    ...{ orders: pick(tiers), mqtt: pick(tiers), others: pick(tiers) },
    ...{ objectBytes: pick([256, 1024, 2 ** 20]), uploadIntervalMs: pick([0, 0, 1000]), segmentAgeMs: pick([300, 1000]) },
    ...pick([
      { localBytes: 0, localTimeMs: 1 },
      { localBytes: 1, localTimeMs: 1500 },
    ]),
    ...{ directIntervalMs: pick([10, 10, 50, 200]), checkpointIntervalMs: pick([0, 0, 3000]) },
  };
  return { ...plan, setup: { ...plan.setup, tiering }, profiles, steps: steps.sort((a, b) => a.atMs - b.atMs) };
}
