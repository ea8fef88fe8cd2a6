import type { Clock } from '../../../base/clock.js';
import type { Logger } from '../../../base/logger.js';
import type { Relays } from '../../../broker/queues/relays/ports.js';
import type { Records } from '../../../broker/streams/records/ports.js';
import type { Streams } from '../../../broker/topics/streams/ports.js';
import type { Vhosts } from '../access/ports.js';
import type { Topology } from '../topology/ports.js';

export interface CrossingParts {
  readonly streams: Pick<Streams, 'find' | 'change' | 'logOf' | 'partitionsOf'>;
  readonly records: Records;
  readonly relays: Relays;
  readonly topology: Topology;
  readonly vhosts: Vhosts;
  readonly clock: Clock;
  readonly log: Logger;
}
