import { laneOfGroup, shapeOfPlan } from '../../../journal/placement.js';
import type { GroupId } from '../../../journal/ports.js';
import type { ClusterDirectory } from '../../cluster/member/directory-port.js';

/**
 * The node that runs a bridge for the whole cluster: the one that leads the home of its name if that is a broker, or else the lowest broker.
 * If that node lacks the bridge, it is the lowest broker that has it.
 * @param hasBridge answers undefined for a node that has not published its bridges, which runs the bridge only if it is the first choice.
 * @returns null while the home has no leader. Nothing should change then.
 */
export function bridgeHostOf(
  directory: ClusterDirectory,
  home: GroupId,
  hasBridge: (node: number) => boolean | undefined = () => true,
): number | null {
  const lane = directory.laneOf(laneOfGroup(home, shapeOfPlan(directory.plan)));
  const brokers = directory.brokers().map(({ node }) => node);
  if (lane === null) return null;
  const first = brokers.includes(lane.leader) ? lane.leader : (brokers[0] ?? null);
  return first === null || hasBridge(first) !== false ? first : (brokers.find(hasBridge) ?? first);
}
