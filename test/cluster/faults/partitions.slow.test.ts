import { test } from 'node:test';
import { networkGate } from '../../harness/network.js';
import { cutOff, cutOneWay, delayAndLose, inflict, sizeOf } from './faults.js';

const CUTS = sizeOf('CLUSTER_CUTS', 1, 30);
const ONE_WAY_CUTS = sizeOf('CLUSTER_ONE_WAY_CUTS', 1, 10);

test(`cluster faults: nothing is lost and no minority acknowledges in ${CUTS} cuts, ${ONE_WAY_CUTS} one-way cuts, and delay with loss`, async (context) => {
  const why = networkGate();
  if (why !== false) context.skip(why);
  else
    await inflict(context, 'network', [
      [cutOff, CUTS],
      [cutOneWay, ONE_WAY_CUTS],
      [delayAndLose, 1],
    ]);
});
