import type { ShardContext } from '../context.js';
import { ClusterUsage, DELAYED_USAGE, RETAINED_USAGE } from './cluster-usage.js';

/** Makes the limits of retained and delayed messages hold for all lanes together. */
export function shareLimitsInCluster(context: ShardContext): void {
  const { broker, delayed, peers } = context;
  if (!peers.isClustered) return;
  const retainedUsage = new ClusterUsage(peers, RETAINED_USAGE, (tenant) => broker.retained.limitsOf(tenant) !== null);
  const delayedUsage = new ClusterUsage(peers, DELAYED_USAGE);
  broker.retained.countWith(retainedUsage);
  delayed.countWith(delayedUsage);
  const onTick = (): void => {
    if (context.led.size === 0) return;
    retainedUsage.onTick();
    delayedUsage.onTick();
  };
  context.extensions.push({ onTick, endTurn: () => false });
}
