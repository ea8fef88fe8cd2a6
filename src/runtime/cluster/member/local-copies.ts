import type { EventLoop } from '../../../base/event-loop.js';
import { frontNumber } from '../../../base/shard-numbers.js';
import { laneOfGroup, shapeOfPlan } from '../../../journal/placement.js';
import { CopyReader } from '../../../journal/replication/copy-reader.js';
import type { ClusterPlan } from '../formation/ports.js';
import type { Directory } from './directory.js';
import type { LocalCopies } from './directory-port.js';
import type { LaneCopies } from './lane-copies.js';

/** Gives a front access to the copies on its node. The number of lanes and the thread of a copy can change, so nothing is cached. */
export function localCopiesOf(copies: LaneCopies, directory: Directory, plan: () => ClusterPlan, loop: EventLoop): LocalCopies {
  const laneOf = (group: number): number => laneOfGroup(group, shapeOfPlan(plan()));
  return {
    reader: new CopyReader(loop, (group) => copies.replicaOf(laneOf(group))),
    survey: () => copies.survey(),
    frontOf: (group) => {
      const { self } = plan();
      const thread = directory.threadOfCopy(self, laneOf(group));
      return thread < 0 ? null : frontNumber(self, thread);
    },
  };
}
