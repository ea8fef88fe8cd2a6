import type { ShardId } from '../../../../broker/core/model.js';
import type { CoordinatedTransaction } from '../../../../broker/topics/groups/ports.js';
import type { TransactionPart } from '../../../serving/shard/questions.js';
import type { AskedNode } from './answerer.js';
import { earlierOf } from './consumer-lag.js';

export interface NamedPart extends TransactionPart {
  readonly streamName: string;
}

/** A transaction as its coordinator and its partitions know it. */
export interface OpenTransaction {
  readonly tenant: string;
  readonly producerId: number;
  readonly epoch: number;
  /** Null if the coordinator does not know it or did not answer. */
  readonly coordinated: CoordinatedTransaction | null;
  /** Milliseconds since the epoch; null if it is unknown. */
  startedAtMs: number | null;
  readonly parts: NamedPart[];
}

export interface OpenTransactions {
  readonly transactions: readonly OpenTransaction[];
  readonly isPartial: boolean;
  readonly silent: readonly ShardId[];
}

/** The open transactions of all tenants, with one question to each shard. */
export async function readOpenTransactions(node: AskedNode): Promise<OpenTransactions> {
  const { bodies, silent } = await node.askShards({ kind: 'transactions' });
  const byProducer = new Map<string, OpenTransaction>();
  for (const coordinated of bodies.flatMap(([, body]) => body.coordinated)) {
    const { tenant, producerId, epoch, startedAtMs } = coordinated;
    byProducer.set(`${producerId} ${tenant}`, { tenant, producerId, epoch, coordinated, startedAtMs, parts: [] });
  }
  for (const part of bodies.flatMap(([, body]) => body.parts)) {
    const stream = node.catalogue.streamOfId(part.stream);
    if (stream === null) continue;
    const { tenant, name: streamName } = stream;
    const { producerId, epoch } = part;
    const key = `${producerId} ${tenant}`;
    const transaction = byProducer.get(key) ?? { tenant, producerId, epoch, coordinated: null, startedAtMs: null, parts: [] };
    byProducer.set(key, transaction);
    transaction.parts.push({ ...part, streamName });
    if (transaction.coordinated === null) transaction.startedAtMs = earlierOf(transaction.startedAtMs, part.firstAtMs);
  }
  return { transactions: [...byProducer.values()], isPartial: bodies.some(([, { isPartial }]) => isPartial), silent };
}
