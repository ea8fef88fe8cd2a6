import { sessionKey } from '../../../base/tenant-names.js';
import type { ShardContext } from '../../../broker/context.js';
import { homeOf } from '../../../broker/leadership/ports.js';
import type { RequestKind } from '../../../broker/peers/ports.js';
import type { Producer } from '../../../broker/publish/transactions.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { TransactionCoordinator } from './coordinator.js';
import type { TopicPartitions } from './transaction.js';

/* What Produce and TxnOffsetCommit ask the coordinator of a transaction. Since KIP-890 they add their partitions or group to it themselves. */

export type TransactionStep =
  /** Whether the transactional id has this producer id. */
  | { readonly kind: 'check-id' }
  /** Whether the open transaction has the group. */
  | { readonly kind: 'check-group'; readonly groupId: string }
  | { readonly kind: 'add-group'; readonly groupId: string }
  | { readonly kind: 'add-partitions'; readonly topics: TopicPartitions };

interface TransactionRequest {
  readonly tenant: string;
  readonly id: string;
  readonly producer: Producer;
  readonly step: TransactionStep;
}

const TRANSACTION_STEP: RequestKind<TransactionRequest, ErrorCode> = { name: 'transaction-step', whenLeadEnds: 'unknown' };

/** @param done gets COORDINATOR_NOT_AVAILABLE if the outcome is unknown. */
export function askCoordinator({ peers, journal }: ShardContext, request: TransactionRequest, done: (errorCode: ErrorCode) => void): void {
  const home = homeOf(journal, sessionKey(request.tenant, request.id));
  peers.ask(TRANSACTION_STEP, home, request, (errorCode) => done(errorCode ?? ERROR.coordinatorNotAvailable));
}

export function serveTransactionSteps({ peers }: ShardContext, transactions: TransactionCoordinator): void {
  peers.serve(TRANSACTION_STEP, ({ tenant, id, producer, step }, call) => {
    const home = transactions.homeOf(tenant, id);
    const key = sessionKey(tenant, id);
    const answer = (errorCode: ErrorCode): void => call.answer(errorCode);
    if (step.kind === 'add-partitions') home.addPartitions(key, producer, step.topics, answer);
    else if (step.kind === 'add-group') home.addGroup(key, producer, step.groupId, answer);
    else if (step.kind === 'check-group') answer(home.faultOfGroup(key, producer, step.groupId));
    else answer(home.find(key)?.producerId === producer.producerId ? ERROR.none : ERROR.invalidProducerIdMapping);
  });
}
