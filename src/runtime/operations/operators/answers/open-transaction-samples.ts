import type { NodeSample } from '../../../../admin/ports.js';
import { BrokerError } from '../../../../base/errors.js';
import type { AskedNode } from './answerer.js';
import { TENANTS_MAX } from './tenant-samples.js';
import { readOpenTransactions } from './transaction-reading.js';

/** Reads the open transactions of each tenant for `/metrics`. @throws BrokerError RMQ-1024 if a shard is silent. */
export async function readTransactionSamples(node: AskedNode): Promise<readonly NodeSample[]> {
  const { transactions, silent } = await readOpenTransactions(node);
  if (silent.length > 0) throw new BrokerError('RMQ-1024', `(${node.shards.silenceText(silent)})`);
  const nowMs = node.clock.nowMs();
  const tenants = new Map(node.catalogue.list('tenant', { limit: TENANTS_MAX }).map(({ name }) => [name, { open: 0, oldestMs: 0 }]));
  for (const { tenant, startedAtMs } of transactions) {
    const totals = tenants.get(tenant);
    if (totals === undefined) continue;
    totals.open += 1;
    totals.oldestMs = Math.max(totals.oldestMs, nowMs - (startedAtMs ?? nowMs));
  }
  return [
    {
      name: 'robustmq_kafka_open_transactions',
      kind: 'gauge',
      help: 'Kafka transactions that are open',
      samples: [...tenants].map(([tenant, { open }]) => [{ tenant }, open]),
    },
    {
      name: 'robustmq_kafka_oldest_transaction_seconds',
      kind: 'gauge',
      help: 'Age of the oldest open Kafka transaction; 0 if there is none',
      samples: [...tenants].map(([tenant, { oldestMs }]) => [{ tenant }, oldestMs / 1000]),
    },
  ];
}
