import { test } from 'node:test';
import { inflict, killAll, killLeader, pauseLeader, sizeOf } from './faults.js';

const KILLS = sizeOf('CLUSTER_LEADER_KILLS', 2, 30);
const STOPS = sizeOf('CLUSTER_STOPS', 1, 5);
const TOTAL_KILLS = sizeOf('CLUSTER_TOTAL_KILLS', 1, 5);

test(`cluster faults: nothing is lost, doubled or reordered by ${KILLS} killed leaders, ${STOPS} stopped ones and ${TOTAL_KILLS} kills of all nodes`, (context) =>
  inflict(context, 'loopback', [
    [killLeader, KILLS],
    [pauseLeader, STOPS],
    [killAll, TOTAL_KILLS],
  ]));
