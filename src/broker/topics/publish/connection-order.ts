import { isClusterFront } from '../../../base/shard-numbers.js';
import type { LogTarget } from '../../core/model.js';
import type { Receipt } from '../clients/receipts.js';
import type { TopicConnection } from '../clients/topic-connection.js';
import type { ShardContext } from '../context.js';
import { isDirect } from '../direct/ports.js';

/*
  The topics of one connection are in several lanes, which commit on their own. So the publisher's front flags each run that may overtake
  an earlier one, and the subscribers' shards restore the order (gather/README.md).
*/

/** The runs without an outcome have several log groups, or several lanes. */
const SEVERAL = -1;

/** The nodes of a cluster share no clock. A run of a direct stream waits for its upload, which would hold up all others. */
export function keepsOrder({ peers }: ShardContext, target: LogTarget): boolean {
  return !isClusterFront(peers.self) && !isDirect(target);
}

/**
 * Notes the next run of a connection, before it gets its receipt.
 * @param isPassing the run gets no record, and so waits only for the commits of its own log group.
 * @returns whether it may be pushed before an earlier one.
 */
export function followsOthers({ journal }: ShardContext, connection: TopicConnection, { group }: LogTarget, isPassing: boolean): boolean {
  const line = connection.unacknowledged;
  if (line.ordered === 0) {
    line.group = group;
    return false;
  }
  if (line.group === group) return false;
  if (line.group !== SEVERAL) line.lane = journal.laneKeyOf(line.group);
  line.group = SEVERAL;
  if (line.lane !== SEVERAL && (isPassing || line.lane !== journal.laneKeyOf(group))) line.lane = SEVERAL;
  return line.lane === SEVERAL;
}

export function beginOrdered({ publishes }: ShardContext, connection: TopicConnection, receipt: Receipt, orderUs: number): void {
  connection.unacknowledged.ordered += 1;
  publishes.receipts.beginOrdered(receipt, orderUs);
}

/** All runs of the receipt have been pushed or refused. */
export function endOrdered({ publishes }: ShardContext, connection: TopicConnection, receipt: Receipt): void {
  connection.unacknowledged.ordered -= 1;
  publishes.receipts.endOrdered(receipt);
}
