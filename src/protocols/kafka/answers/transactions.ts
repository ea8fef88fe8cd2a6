import { sessionKey } from '../../../base/tenant-names.js';
import type { ShardContext } from '../../../broker/topics/context.js';
import { isGroupId } from '../../../broker/topics/groups/group-offsets.js';
import { mayUseGroup, mayUseTransaction, mayWrite } from '../../../broker/topics/streams/rights.js';
import type { Client } from '../client.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import type { Coordinators } from '../groups/coordinators.js';
import { admitToGroup, admitToTransaction, useOf } from '../groups/own-names.js';
import { ADD_OFFSETS_TO_TXN, ADD_PARTITIONS_TO_TXN, END_TXN, INIT_PRODUCER_ID, TXN_OFFSET_COMMIT } from '../messages/transactions.js';
import { HERE, type KafkaContext, type Route, route, type Spread } from '../route.js';
import { toGroup } from '../spreads.js';
import type { TransactionCoordinator } from '../transactions/coordinator.js';
import { InitOrder } from '../transactions/init-order.js';
import { askCoordinator, serveTransactionSteps } from '../transactions/requests.js';
import type { TopicPartitions } from '../transactions/transaction.js';
import { newProducerId, SETTLE_OFFSETS } from '../transactions/transactional-ids.js';
import { faultOfCommit, refuseOffsets, takeOffsets } from './group-offsets.js';
import { distinctPartitions, mayByName } from './named-topics.js';
import { describeTransactionsRoute, listTransactionsRoute } from './transaction-views.js';

/* Transactions as producers ask for them. An id is at home where a group of its name would be. */

const NONE = -1;
/** From this version of TxnOffsetCommit on producers know that a transaction can be aborted and begun anew (KIP-890). */
const KNOWS_ABORTABLE = 4;
/** From this version on, EndTxn gives the producer a new epoch and TxnOffsetCommit adds its group to the transaction (KIP-890). */
const HAS_EPOCH_PER_TRANSACTION = 5;

interface Ided {
  readonly transactionalId: string;
}

function toId<Request extends Ided, Response>(): Spread<Request, Response> {
  return { split: (request, { ofGroup }) => new Map([[ofGroup(request.transactionalId), request]]), join: ([answer]) => answer };
}

/** Older versions have one word for both: a later producer has the id, or the transaction took too long. */
function fencedFrom(first: number, version: number, errorCode: ErrorCode): ErrorCode {
  return errorCode === ERROR.producerFenced && version < first ? ERROR.invalidProducerEpoch : errorCode;
}

export function initRoute(coordinator: TransactionCoordinator): Route {
  const order = new InitOrder();
  return route(
    INIT_PRODUCER_ID,
    ({ transactionalId: id, transactionTimeoutMs, producerId, producerEpoch: epoch }, { kafka, client, version, askedMs, answer }) => {
      const { nowMs } = kafka.broker;
      const refuse = (errorCode: ErrorCode): void => answer({ throttleTimeMs: 0, errorCode, producerId: NONE, producerEpoch: NONE });
      const current = producerId < 0 ? null : { producerId, epoch };
      if ((producerId === NONE) !== (epoch === NONE)) refuse(ERROR.invalidRequest);
      else if (id === null) answer({ throttleTimeMs: 0, errorCode: ERROR.none, producerId: newProducerId(kafka), producerEpoch: 0 });
      else if (!isGroupId(id)) refuse(ERROR.invalidRequest);
      else if (!admitToTransaction(kafka.broker, coordinator, client, id, 'uses')) refuse(ERROR.transactionalIdAuthorizationFailed);
      else if (transactionTimeoutMs <= 0 || transactionTimeoutMs > kafka.node.settings.transactionTimeoutMsMax)
        refuse(ERROR.invalidTransactionTimeout);
      else if (!order.admit(sessionKey(client.tenantName, id), askedMs ?? nowMs, nowMs)) refuse(ERROR.coordinatorNotAvailable);
      else
        coordinator.homeOf(client.tenantName, id).init(sessionKey(client.tenantName, id), transactionTimeoutMs, current, (given) =>
          answer({
            ...{ throttleTimeMs: 0, errorCode: fencedFrom(4, version, given.errorCode) },
            ...{ producerId: given.producerId, producerEpoch: given.epoch },
          }),
        );
    },
    {
      split: (request, { ofGroup }) => new Map([[request.transactionalId === null ? HERE : ofGroup(request.transactionalId), request]]),
      join: ([answer]) => answer,
    },
  );
}

/** Why a partition cannot be added to a transaction. */
function faultsOfAdded(kafka: KafkaContext, client: Client, topics: TopicPartitions): (name: string, partition: number) => ErrorCode {
  const counts = new Map<string, number>();
  for (const [name] of topics)
    if (mayByName(kafka, client, name, mayWrite)) counts.set(name, kafka.topics.find(client.tenantName, name)?.partitionCount ?? 0);
  return (name, partition) => {
    const count = counts.get(name);
    if (count === undefined) return ERROR.topicAuthorizationFailed;
    return partition < 0 || partition >= count ? ERROR.unknownTopicOrPartition : ERROR.none;
  };
}

export function transactionRoutes(transactions: TransactionCoordinator, groups: Coordinators): readonly Route[] {
  return [
    initRoute(transactions),
    route(
      ADD_PARTITIONS_TO_TXN,
      (request, { kafka, client, version, answer }) => {
        const { v3AndBelowTransactionalId: id, v3AndBelowProducerId: producerId, v3AndBelowProducerEpoch: epoch } = request;
        const topics = distinctPartitions(request.v3AndBelowTopics.map(({ name, partitions }) => [name, partitions]));
        const reply = (codeOf: (topic: string, partition: number) => ErrorCode): void => {
          const results = topics.map(([name, partitions]) => ({
            name,
            resultsByPartition: partitions.map((partitionIndex) => ({ partitionIndex, partitionErrorCode: codeOf(name, partitionIndex) })),
          }));
          answer({ throttleTimeMs: 0, errorCode: ERROR.none, resultsByTransaction: [], resultsByTopicV3AndBelow: results });
        };
        const faultOf = faultsOfAdded(kafka, client, topics);
        // If one partition cannot be added, none is.
        const hasFault = topics.some(([name, partitions]) => partitions.some((partition) => faultOf(name, partition) !== ERROR.none));
        if (!admitToTransaction(kafka.broker, transactions, client, id)) reply(() => ERROR.transactionalIdAuthorizationFailed);
        else if (hasFault) reply((name, partition) => faultOf(name, partition) || ERROR.operationNotAttempted);
        else
          transactions
            .homeOf(client.tenantName, id)
            .addPartitions(sessionKey(client.tenantName, id), { producerId, epoch }, topics, (errorCode) =>
              reply(() => fencedFrom(2, version, errorCode)),
            );
      },
      {
        split: (request, { ofGroup }) => new Map([[ofGroup(request.v3AndBelowTransactionalId), request]]),
        join: ([answer]) => answer,
      },
    ),
    route(
      ADD_OFFSETS_TO_TXN,
      ({ transactionalId: id, producerId, producerEpoch: epoch, groupId }, { kafka, client, version, answer }) => {
        const reply = (errorCode: ErrorCode): void => answer({ throttleTimeMs: 0, errorCode: fencedFrom(2, version, errorCode) });
        if (!admitToTransaction(kafka.broker, transactions, client, id)) reply(ERROR.transactionalIdAuthorizationFailed);
        else if (!isGroupId(groupId)) reply(ERROR.invalidGroupId);
        else if (!mayUseGroup(kafka.broker, client, groupId)) reply(ERROR.groupAuthorizationFailed);
        else transactions.homeOf(client.tenantName, id).addGroup(sessionKey(client.tenantName, id), { producerId, epoch }, groupId, reply);
      },
      toId(),
    ),
    route(
      END_TXN,
      ({ transactionalId: id, producerId, producerEpoch: epoch, committed }, { kafka, client, version, answer }) => {
        const reply = (errorCode: ErrorCode): void => answer({ throttleTimeMs: 0, errorCode: fencedFrom(2, version, errorCode) });
        if (!admitToTransaction(kafka.broker, transactions, client, id)) return reply(ERROR.transactionalIdAuthorizationFailed);
        const [home, key] = [transactions.homeOf(client.tenantName, id), sessionKey(client.tenantName, id)];
        if (version < HAS_EPOCH_PER_TRANSACTION) home.endTransaction(key, { producerId, epoch }, committed, reply);
        else
          home.endWithNewEpoch(key, { producerId, epoch }, committed, (given) =>
            answer({ throttleTimeMs: 0, errorCode: given.errorCode, producerId: given.producerId, producerEpoch: given.epoch }),
          );
      },
      toId(),
    ),
    stageRoute(groups),
    describeTransactionsRoute(transactions),
    listTransactionsRoute(transactions),
  ];
}

/** Serves what passes between the log groups of transactional ids and those of consumer groups. */
export function serveTransactionalOffsets(broker: ShardContext, transactions: TransactionCoordinator, groups: Coordinators): void {
  serveTransactionSteps(broker, transactions);
  broker.outbox.handle(SETTLE_OFFSETS, ([group, producerId, epoch, isCommitted]) => {
    const isKnown = groups.has(group);
    groups.of(group).transactions.settle(group, producerId, epoch, isCommitted, broker.nowMs);
    if (isKnown) groups.of(group).keep(group);
    return true;
  });
}

/** As Kafka says it, whose groups ask the coordinator of the transaction, too. */
function faultOfStaged(errorCode: ErrorCode, version: number): ErrorCode {
  if (errorCode === ERROR.coordinatorNotAvailable || errorCode === ERROR.concurrentTransactions) return ERROR.coordinatorNotAvailable;
  if (errorCode === ERROR.producerFenced) return ERROR.invalidProducerEpoch;
  if (errorCode === ERROR.invalidProducerIdMapping || errorCode === ERROR.transactionalIdAuthorizationFailed) return errorCode;
  if (errorCode === ERROR.none) return errorCode;
  return version < KNOWS_ABORTABLE ? ERROR.invalidTxnState : ERROR.transactionAbortable;
}

/**
 * Offsets of a group, for the transaction of a producer: on the shard of the group. The coordinator is asked first: a request that comes when its
 * transaction is over would leave them to the next one. It tells of the end behind its answer.
 */
function stageRoute(groups: Coordinators): Route {
  return route(
    TXN_OFFSET_COMMIT,
    (request, { kafka, client, version, answer }) => {
      const { transactionalId, groupId, producerId, producerEpoch, topics } = request;
      const group = sessionKey(client.tenantName, groupId);
      const refuse = (fault: ErrorCode): void => answer({ throttleTimeMs: 0, topics: refuseOffsets(topics, fault) });
      const stage = (faultOfTransaction: ErrorCode): void => {
        const { answers, taken: offsets } = takeOffsets(
          kafka,
          client,
          topics,
          (valid) => faultOfTransaction || faultOfCommit(groups.of(group), group, request, 'transactional', valid),
        );
        const reply = (): void => answer({ throttleTimeMs: 0, topics: answers });
        if (offsets.length === 0) reply();
        else if (groups.of(group).transactions.stage(group, producerId, producerEpoch, offsets, kafka.broker.nowMs))
          groups.of(group).whenCommitted((isCommitted) => (isCommitted ? reply() : refuse(ERROR.coordinatorNotAvailable)));
        else refuse(ERROR.invalidProducerEpoch);
      };
      if (!mayUseTransaction(kafka.broker, client, transactionalId)) refuse(ERROR.transactionalIdAuthorizationFailed);
      else if (!admitToGroup(kafka.broker, client, groupId, 'uses')) refuse(ERROR.groupAuthorizationFailed);
      else if (version >= HAS_EPOCH_PER_TRANSACTION && !isGroupId(groupId)) refuse(ERROR.invalidGroupId);
      else {
        const step = { kind: version < HAS_EPOCH_PER_TRANSACTION ? 'check-group' : 'add-group', groupId } as const;
        const use = useOf(kafka.broker, client, 'use-transaction', transactionalId, 'joins');
        const asked = { tenant: client.tenantName, id: transactionalId, producer: { producerId, epoch: producerEpoch }, step, use };
        askCoordinator(kafka.broker, asked, (errorCode) => stage(faultOfStaged(errorCode, version)));
      }
    },
    toGroup(),
  );
}
