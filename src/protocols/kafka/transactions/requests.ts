import { sessionKey } from '../../../base/tenant-names.js';
import { homeOf } from '../../../broker/core/leadership/ports.js';
import type { RequestKind } from '../../../broker/core/peers/ports.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import type { NameUse } from '../../../broker/topics/groups/ports.js';
import type { Producer } from '../../../broker/topics/publish/transactions.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { TransactionCoordinator } from './coordinator.js';
import type { TopicPartitions } from './transaction.js';
import type { TransactionalIds } from './transactional-ids.js';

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
  /** Nodes of 0.11 do not send it. */
  readonly use?: NameUse;
}

const TRANSACTION_STEP: RequestKind<TransactionRequest, ErrorCode> = {
  name: 'transaction-step',
  whenLeadEnds: 'unknown',
  failsWhenDown: true,
};

/** @param done gets COORDINATOR_NOT_AVAILABLE if the outcome is unknown. */
export function askCoordinator({ peers, journal }: ShardContext, request: TransactionRequest, done: (errorCode: ErrorCode) => void): void {
  const home = homeOf(journal, sessionKey(request.tenant, request.id));
  peers.ask(TRANSACTION_STEP, home, request, (errorCode) => done(errorCode ?? ERROR.coordinatorNotAvailable));
}

export function serveTransactionSteps(broker: ShardContext, transactions: TransactionCoordinator): void {
  broker.peers.serve(TRANSACTION_STEP, ({ tenant, id, producer, step, use }, call) => {
    const key = sessionKey(tenant, id);
    const homeNow = (): TransactionalIds => transactions.homeOf(tenant, id);
    // What is added is committed before its answer. Any other answer of a deposed leader could be out of date.
    const confirm = (done: () => void): void => broker.whenLeadConfirmed(call.log, done);
    const answer = (errorCode: ErrorCode): void =>
      errorCode === ERROR.none ? call.answer(errorCode) : confirm(() => call.answer(errorCode));
    if (use !== undefined && !homeNow().owners.admit(key, use)) answer(ERROR.transactionalIdAuthorizationFailed);
    else if (step.kind === 'add-partitions') homeNow().addPartitions(key, producer, step.topics, answer);
    else if (step.kind === 'add-group') homeNow().addGroup(key, producer, step.groupId, answer);
    else if (step.kind === 'check-group') confirm(() => call.answer(homeNow().faultOfGroup(key, producer, step.groupId)));
    else confirm(() => call.answer(homeNow().find(key)?.producerId === producer.producerId ? ERROR.none : ERROR.invalidProducerIdMapping));
  });
}
