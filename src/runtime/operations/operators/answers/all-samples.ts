import type { NodeSample } from '../../../../admin/ports.js';
import { readQueueSamples } from './amqp-samples.js';
import type { AskedNode } from './answerer.js';
import { readConsumerSamples } from './consumer-samples.js';
import { readGroupSamples } from './group-samples.js';
import { readTransactionSamples } from './open-transaction-samples.js';
import { readStreamSamples } from './storage-samples.js';
import { readTenantSamples } from './tenant-samples.js';

export type SampleSource = 'consumers' | 'groups' | 'queues' | 'streams' | 'tenants' | 'transactions';

/** The parts of `/metrics` for which the shards are asked. */
export const SAMPLE_SOURCES: Readonly<Record<SampleSource, (node: AskedNode) => Promise<readonly NodeSample[]>>> = {
  consumers: readConsumerSamples,
  groups: readGroupSamples,
  queues: readQueueSamples,
  streams: readStreamSamples,
  tenants: readTenantSamples,
  transactions: readTransactionSamples,
};
