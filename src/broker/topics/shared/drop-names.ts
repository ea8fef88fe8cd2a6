import type { DropName } from '../../../telemetry/metrics/drops.js';
import type { QueueDrop } from './ports.js';

/** The reasons under which the metrics and the operators' tools show the drops of a queue. */
export const DROP_NAMES: Readonly<Record<QueueDrop, DropName>> = {
  full: 'queueFull',
  forbidden: 'receiverDenied',
  ended: 'sessionEnded',
  removed: 'retention',
  expired: 'expired',
  'in-doubt': 'inDoubt',
};
