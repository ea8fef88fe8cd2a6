import type { ShardContext } from '../context.js';
import { ClusterUsage, DELAYED_USAGE, RETAINED_USAGE } from './cluster-usage.js';

/** Makes the limits of retained and delayed messages hold for all lanes together. Until the feature level allows that, each has a share. */
export function shareLimitsInCluster(context: ShardContext): void {
  const { broker, delayed, features, peers } = context;
  if (!peers.isClustered) return;
  const retainedUsage = new ClusterUsage(peers, RETAINED_USAGE, (tenant) => broker.retained.limitsOf(tenant) !== null);
  const delayedUsage = new ClusterUsage(peers, DELAYED_USAGE);
  let hasBegun = false;
  const maybeBegin = (): void => {
    if (hasBegun || !features.has('lane-usage')) return;
    hasBegun = true;
    broker.countRetainedWith(retainedUsage);
    delayed.countWith(delayedUsage);
  };
  const onTick = (): void => {
    maybeBegin();
    if (!hasBegun || context.led.size === 0) return;
    retainedUsage.onTick();
    delayedUsage.onTick();
  };
  maybeBegin();
  context.extensions.push({ onTick, endTurn: () => false });
}
