import type { GroupId } from '../../journal/ports.js';
import type { ClusterDirectory } from '../cluster/directory-port.js';

/**
 * The node that runs a bridge for the whole cluster: the one that leads the home of its name if that is a broker, or else the lowest broker.
 * @returns null while the home has no leader. Nothing should change then.
 */
export function bridgeHostOf(directory: ClusterDirectory, home: GroupId): number | null {
  const lane = directory.laneOf(home % directory.plan.lanes.length);
  const brokers = directory.brokers().map(({ node }) => node);
  if (lane === null) return null;
  return brokers.includes(lane.leader) ? lane.leader : (brokers[0] ?? null);
}
