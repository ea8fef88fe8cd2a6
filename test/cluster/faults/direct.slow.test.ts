import { test } from 'node:test';
import { inflict, killAll, killLeader, sizeOf } from './faults.js';

const KILLS = sizeOf('CLUSTER_DIRECT_KILLS', 2, 20);
const TOTAL_KILLS = sizeOf('CLUSTER_DIRECT_TOTAL_KILLS', 0, 4);

test(`cluster faults: direct streams lose, double and reorder nothing with ${KILLS} killed leaders and ${TOTAL_KILLS} kills of all nodes`, (context) =>
  inflict(
    context,
    'loopback',
    [
      [killLeader, KILLS],
      [killAll, TOTAL_KILLS],
    ],
    'direct',
  ));
