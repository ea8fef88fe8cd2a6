import { ExpressionFault } from '../../../base/expression-syntax.js';
import type { Expression } from '../../../broker/topics/rewrite/expression.js';
import { mayDescribe, mayDescribeTransaction } from '../../../broker/topics/streams/rights.js';
import { ERROR, type ErrorCode } from '../error-codes.js';
import { wholeNameExpression } from '../groups/topic-patterns.js';
import { DESCRIBE_TRANSACTIONS, LIST_TRANSACTIONS } from '../messages/transactions.js';
import { type Route, route, type Spread } from '../route.js';
import { byLeader, mapValues } from '../spreads.js';
import type { TransactionCoordinator } from '../transactions/coordinator.js';
import { PHASES } from '../transactions/transaction.js';
import type { RequestOf, ResponseOf } from '../wire/api.js';
import { mayByName } from './named-topics.js';

/* What admin clients see of transactions. */

/** A listing lets other work run after so many steps, which take about a millisecond. */
const STEPS_MAX = 50_000;
/** What it costs to read one transactional id and to check the right to it. */
const STEPS_PER_ID = 50;
/** Kafka knows two more states, in which no transaction of ours ever is. */
const STATES: ReadonlySet<string> = new Set([...PHASES, 'Dead', 'PrepareEpochFence']);

type Described = ResponseOf<typeof DESCRIBE_TRANSACTIONS>;
type Listed = ResponseOf<typeof LIST_TRANSACTIONS>;

const DESCRIBED: Spread<RequestOf<typeof DESCRIBE_TRANSACTIONS>, Described> = {
  split: (request, { ofGroup }) => mapValues(byLeader(request.transactionalIds, ofGroup), (transactionalIds) => ({ transactionalIds })),
  join: (answers) => ({ ...answers[0], transactionStates: answers.flatMap(({ transactionStates }) => transactionStates) }),
};

const LISTED: Spread<RequestOf<typeof LIST_TRANSACTIONS>, Listed> = {
  split: (request, { listedHere }) => new Map(listedHere().map((leader) => [leader, request])),
  join: (answers) => ({ ...answers[0], transactionStates: answers.flatMap(({ transactionStates }) => transactionStates) }),
};

export function describeTransactionsRoute(transactions: TransactionCoordinator): Route {
  return route(
    DESCRIBE_TRANSACTIONS,
    ({ transactionalIds }, { kafka, client, answer }) => {
      const transactionStates = [...new Set(transactionalIds)].map((id) => {
        if (!mayDescribeTransaction(kafka.broker, client, id)) return undescribed(id, ERROR.transactionalIdAuthorizationFailed);
        if (id === '') return undescribed(id, ERROR.invalidRequest);
        const known = transactions.find(client.tenantName, id);
        if (known === null) return undescribed(id, ERROR.transactionalIdNotFound);
        const visible = known.topics.filter(([topic]) => mayByName(kafka, client, topic, mayDescribe));
        return {
          errorCode: ERROR.none,
          transactionalId: id,
          transactionState: known.phase,
          transactionTimeoutMs: known.timeoutMs,
          transactionStartTimeMs: known.startedMs,
          producerId: known.producerId,
          producerEpoch: known.epoch,
          topics: visible.map(([topic, partitions]) => ({ topic, partitions })),
        };
      });
      answer({ throttleTimeMs: 0, transactionStates });
    },
    DESCRIBED,
  );
}

function undescribed(transactionalId: string, errorCode: ErrorCode): Described['transactionStates'][number] {
  return {
    errorCode,
    transactionalId,
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0,
    producerEpoch: 0,
    topics: [],
  };
}

export function listTransactionsRoute(transactions: TransactionCoordinator): Route {
  return route(
    LIST_TRANSACTIONS,
    ({ stateFilters, producerIdFilters, durationFilter, transactionalIdPattern }, { kafka: { broker }, client, answer }) => {
      const pattern = patternOf(transactionalIdPattern);
      if (pattern === 'malformed') {
        answer({ throttleTimeMs: 0, errorCode: ERROR.invalidRegularExpression, unknownStateFilters: [], transactionStates: [] });
        return;
      }
      const states = new Set(stateFilters);
      const producerIds = new Set(producerIdFilters);
      const unknownStateFilters = [...states].filter((state) => !STATES.has(state));
      const transactionStates: Listed['transactionStates'][number][] = [];
      const ids = transactions.idsOf(client.tenantName);
      const goOn = (): void => {
        for (let steps = 0; steps < STEPS_MAX; steps += STEPS_PER_ID) {
          const id = ids.pop();
          if (id === undefined) {
            answer({ throttleTimeMs: 0, errorCode: ERROR.none, unknownStateFilters, transactionStates });
            return;
          }
          const known = transactions.find(client.tenantName, id);
          if (known === null || !mayDescribeTransaction(broker, client, id)) continue;
          if (states.size > 0 && !states.has(known.phase)) continue;
          if (producerIds.size > 0 && !producerIds.has(known.producerId)) continue;
          if (durationFilter >= 0 && broker.nowMs - known.startedMs < durationFilter) continue;
          steps += id.length * (pattern?.stepsMax ?? 0);
          if (pattern === null || pattern.match(id) !== null)
            transactionStates.push({ transactionalId: id, producerId: known.producerId, transactionState: known.phase });
        }
        if (!client.isClosing) broker.later(goOn);
      };
      goOn();
    },
    LISTED,
  );
}

/** Null: every id is wanted. */
function patternOf(text: string | null): Expression | 'malformed' | null {
  if (text === null || text === '') return null;
  try {
    return wholeNameExpression(text);
  } catch (error) {
    if (error instanceof ExpressionFault) return 'malformed';
    throw error;
  }
}
