import type { LargeDeliveries } from '../large/large-deliveries.js';
import type { LargeLoads } from '../large/large-loads.js';
import type { AnswerThrottle, LinkThrottle } from '../links/run-ports.js';
import type { ReceiverLag } from '../routes/ports.js';
import type { Overload } from './overload.js';
import type { Patience } from './patience.js';
import type { Throttle } from './throttle.js';

/** The parts that keep a shard's clients and messages from taking more than it has. */
export interface Flow {
  readonly overload: Overload;
  readonly throttle: Throttle;
  readonly patience: Patience;
  readonly linkWaiters: LinkThrottle;
  readonly answerWaits: AnswerThrottle;
  readonly receiverLag: ReceiverLag;
  readonly largeDeliveries: LargeDeliveries;
  readonly largeLoads: LargeLoads;
}
