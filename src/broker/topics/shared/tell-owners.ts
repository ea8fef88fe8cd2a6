import type { ShardContext } from '../context.js';
import type { SharedQueueOrder } from './ports.js';
import { ORDER } from './requests.js';

/** Sends an order to all owners of queues, behind the acknowledgements that wait to be sent. */
export function tellOwners(context: ShardContext, order: SharedQueueOrder): void {
  context.shared.doneLines.flush();
  for (const leader of context.peers.leaders) context.peers.tell(ORDER, leader, order);
}
