import type { ShardContext } from '../topics/context.js';
import { explain } from '../topics/observe/explain.js';
import { testAccess } from './access.js';
import { describeClient } from './client-details.js';
import { disconnectClient, listClients, showClient } from './clients.js';
import { disconnectConnections, rankClients, sumClients } from './connected-clients.js';
import { ConsumerQuestions } from './consumers/questions.js';
import { cancelDelayed, clearDelayed, listDelayed } from './delayed.js';
import { beginFollow, lookAtFollowed, publishFollowed } from './follow.js';
import { logIn } from './log-in.js';
import { publishByOperator } from './publish.js';
import { deleteRetained, listRetained, showRetained } from './retained.js';
import { predictRuleImpact } from './rule-impact.js';
import { countRuledClients } from './ruled-clients.js';
import { listSharedGroups } from './shared-groups.js';
import { listSlow } from './slow.js';
import { addSubscription, listSubscriptions, removeSubscription } from './subscriptions.js';
import { describeTopic, listTopicLevel } from './topic-tree.js';
import { listTopics } from './topics.js';

/*
  What main asks a shard for operators. Each is a function of the context and of plain data, which answers with plain data, at
  once or later; it runs in a turn of its own, so it may change things. A new one is a line here. Questions and answers must not
  contain a Map, because the links of a cluster turn it into an object.
*/
export class OperatorQuestions extends ConsumerQuestions {
  readonly clients: typeof listClients = listClients;
  readonly client: typeof showClient = showClient;
  readonly 'disconnect-client': typeof disconnectClient = disconnectClient;
  readonly 'client-ranks': typeof rankClients = rankClients;
  readonly 'client-rows': typeof sumClients = sumClients;
  readonly 'client-details': typeof describeClient = describeClient;
  readonly 'disconnect-connections': typeof disconnectConnections = disconnectConnections;
  readonly 'rule-impact': typeof predictRuleImpact = predictRuleImpact;
  readonly 'topic-level': typeof listTopicLevel = listTopicLevel;
  readonly 'topic-use': typeof describeTopic = describeTopic;
  readonly subscriptions: typeof listSubscriptions = listSubscriptions;
  readonly 'add-subscription': typeof addSubscription = addSubscription;
  readonly 'remove-subscription': typeof removeSubscription = removeSubscription;
  readonly 'shared-groups': typeof listSharedGroups = listSharedGroups;
  readonly delayed: typeof listDelayed = listDelayed;
  readonly 'cancel-delayed': typeof cancelDelayed = cancelDelayed;
  readonly 'clear-delayed': typeof clearDelayed = clearDelayed;
  readonly retained: typeof listRetained = listRetained;
  readonly 'retained-of': typeof showRetained = showRetained;
  readonly topics: typeof listTopics = listTopics;
  readonly 'delete-retained': typeof deleteRetained = deleteRetained;
  readonly explain: typeof explain = explain;
  readonly slow: typeof listSlow = listSlow;
  readonly 'log-in': typeof logIn = logIn;
  readonly access: typeof testAccess = testAccess;
  readonly 'ruled-clients': typeof countRuledClients = countRuledClients;
  readonly publish: typeof publishByOperator = publishByOperator;
  readonly 'follow-begin': typeof beginFollow = beginFollow;
  readonly 'follow-publish': typeof publishFollowed = publishFollowed;
  readonly 'follow-look': typeof lookAtFollowed = lookAtFollowed;
}

const OPERATOR_QUESTIONS = new OperatorQuestions();

export type OperatorQuestionName = keyof OperatorQuestions;
export type OperatorAsk<N extends OperatorQuestionName> = Parameters<OperatorQuestions[N]>[1];
export type OperatorAnswer<N extends OperatorQuestionName> = Awaited<ReturnType<OperatorQuestions[N]>>;

/** A node of a later version may ask what this one does not know. */
export function isOperatorQuestion(name: string): boolean {
  return Object.hasOwn(OPERATOR_QUESTIONS, name);
}

/** Within a turn. The same build asks, in the form of the name. */
export function answerOperator(context: ShardContext, name: OperatorQuestionName, ask: unknown): unknown {
  const answer = OPERATOR_QUESTIONS[name] as (context: ShardContext, ask: unknown) => unknown;
  return answer(context, ask);
}
