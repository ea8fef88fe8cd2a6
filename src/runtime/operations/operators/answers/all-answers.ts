import type { AnyQuestion } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import { IGNORE_CASE } from '../../../../base/glob.js';
import { isRoutingName, isSessionKey } from '../../../../base/tenant-names.js';
import { parseShared } from '../../../../broker/topics/names/topic-syntax.js';
import { hasFeature } from '../../../../metadata/feature-level.js';
import { CONNECTOR_DEFINITION_ANSWERS } from '../connectors/definition-answers.js';
import { SQL_RULE_ANSWERS } from '../connectors/rule-answers.js';
import { SECRET_ANSWERS } from '../connectors/secret-answers.js';
import { CONNECTOR_STATE_ANSWERS } from '../connectors/state-answers.js';
import { stateAnswers } from '../state/state-answers.js';
import { ABOUT_ANSWERS } from './about-answers.js';
import { ACCESS_ANSWERS } from './access-answer.js';
import { AMQP_ACCOUNT_ANSWERS } from './amqp-account-answers.js';
import { AMQP_ANSWERS } from './amqp-answers.js';
import { AMQP_PERMISSION_ANSWERS } from './amqp-permission-answers.js';
import type { Answerer, AskedNode } from './answerer.js';
import { AUDIT_ANSWERS } from './audit-answers.js';
import { BACKUP_ANSWERS } from './backup-answers.js';
import { BRIDGE_ANSWERS } from './bridge-answers.js';
import { CLIENT_ANSWERS } from './client-answers.js';
import { CLIENT_DETAILS_ANSWER } from './client-details-answer.js';
import { CLIENT_LIST_ANSWERS } from './client-list-answers.js';
import { CONNECTOR_ANSWERS } from './connector-answers.js';
import { DASHBOARD_ANSWERS } from './dashboard-answers.js';
import { DELAYED_ANSWERS } from './delayed-answers.js';
import { EVACUATION_ANSWERS } from './evacuation-answers.js';
import { EXPLAIN_ANSWERS } from './explain-answer.js';
import { FOLLOW_ANSWERS } from './follow-answer.js';
import { GROUP_ANSWERS } from './group-answers.js';
import { LANE_ANSWERS } from './lane-answers.js';
import { MESSAGE_ANSWERS } from './message-answers.js';
import { RULE_CREATE_ANSWER } from './new-rules.js';
import { OPERATOR_ANSWERS } from './operator-answers.js';
import { OVERVIEW_ANSWERS } from './overview-answers.js';
import { PARTITION_ANSWERS } from './partition-answers.js';
import { PLACEMENT_ANSWERS } from './placement-answers.js';
import { RECORD_ANSWERS } from './record-answers.js';
import { RECOVERY_ANSWERS } from './recovery-answers.js';
import { REMOTE_STATUS_ANSWER } from './remote-status-answers.js';
import { REMOTE_WORK_ANSWERS } from './remote-work-answers.js';
import { RESOURCE_ANSWERS } from './resource-answers.js';
import { RETAINED_ANSWERS } from './retained-answers.js';
import { ROLE_ANSWERS } from './role-answers.js';
import { RULE_TEST_ANSWERS } from './rule-test-answers.js';
import { SCHEMA_ANSWERS } from './schema-answers.js';
import { SCHEMA_FAULT_ANSWER } from './schema-fault-answer.js';
import { SESSION_ANSWERS } from './session-answers.js';
import { SHARED_ANSWERS } from './shared-answers.js';
import { SLOW_ANSWERS } from './slow-answer.js';
import { STREAM_ANSWERS } from './stream-answers.js';
import { SUBSCRIPTION_ANSWERS } from './subscription-answers.js';
import { TOPIC_ANSWERS } from './topic-answers.js';
import { TOPIC_TREE_ANSWERS } from './topic-tree-answers.js';
import { USER_ANSWERS } from './user-answers.js';
import { USER_IMPORT_ANSWER } from './user-import-answer.js';
import { WATCH_ANSWERS } from './watch-answers.js';

/*
  The registry of admin operations, with one line for each file of answers. HTTP, gRPC's `Ask` and robust-ctl serve all that it holds.
  It is loaded with the first request, to keep the start short.
*/
const ANSWERS: readonly Answerer[] = [
  ...OVERVIEW_ANSWERS,
  ...ABOUT_ANSWERS,
  ...RECOVERY_ANSWERS,
  ...LANE_ANSWERS,
  ...PLACEMENT_ANSWERS,
  ...BACKUP_ANSWERS,
  ...BRIDGE_ANSWERS,
  ...CONNECTOR_ANSWERS,
  ...CONNECTOR_DEFINITION_ANSWERS,
  ...CONNECTOR_STATE_ANSWERS,
  ...SQL_RULE_ANSWERS,
  ...SECRET_ANSWERS,
  ...AUDIT_ANSWERS,
  ...CLIENT_LIST_ANSWERS,
  CLIENT_DETAILS_ANSWER,
  ...CLIENT_ANSWERS,
  ...EXPLAIN_ANSWERS,
  ...FOLLOW_ANSWERS,
  ...SLOW_ANSWERS,
  ...WATCH_ANSWERS,
  ...SESSION_ANSWERS,
  ...SUBSCRIPTION_ANSWERS,
  ...SHARED_ANSWERS,
  ...DELAYED_ANSWERS,
  ...RETAINED_ANSWERS,
  ...TOPIC_TREE_ANSWERS,
  ...TOPIC_ANSWERS,
  ...MESSAGE_ANSWERS,
  ...USER_ANSWERS,
  USER_IMPORT_ANSWER,
  ...ROLE_ANSWERS,
  ...AMQP_ACCOUNT_ANSWERS,
  ...AMQP_PERMISSION_ANSWERS,
  ...ACCESS_ANSWERS,
  ...RULE_TEST_ANSWERS,
  RULE_CREATE_ANSWER,
  ...RESOURCE_ANSWERS,
  ...GROUP_ANSWERS,
  ...AMQP_ANSWERS,
  ...DASHBOARD_ANSWERS,
  ...STREAM_ANSWERS,
  ...PARTITION_ANSWERS,
  ...RECORD_ANSWERS,
  ...SCHEMA_ANSWERS,
  SCHEMA_FAULT_ANSWER,
  ...stateAnswers(answerQuestion),
  REMOTE_STATUS_ANSWER,
  ...REMOTE_WORK_ANSWERS,
  ...OPERATOR_ANSWERS,
  ...EVACUATION_ANSWERS,
];

export const QUESTIONS: readonly AnyQuestion[] = ANSWERS.map(({ question }) => question);

/** The faults that one refusal names. */
const ISSUES_MAX = 20;
const PATTERN_FIELDS: readonly string[] = ['match', 'filter', 'group', 'user', 'address'];

const BY_NAME: ReadonlyMap<string, Answerer> = new Map(ANSWERS.map((answerer) => [answerer.question.name, answerer]));

export function findQuestion(name: string): AnyQuestion | undefined {
  return BY_NAME.get(name)?.question;
}

/** @throws BrokerError RMQ-1036 if it is no question, or not asked in its form. */
export async function answerQuestion(node: AskedNode, name: string, ask: unknown): Promise<object> {
  const known = BY_NAME.get(name);
  if (known === undefined)
    throw new BrokerError('RMQ-1036', `(unknown operation "${name}")`, {
      cure: '/api/openapi.json lists all operations by their operationId',
    });
  const checked = known.question.asks.safeParse(ask);
  if (!checked.success) throw new BrokerError('RMQ-1036', `(${checked.error.issues.slice(0, ISSUES_MAX).map(issueText).join('; ')})`);
  mustBePlain(checked.data);
  return await known.answer(node, name.endsWith('-list') ? withShardPatterns(node, checked.data) : checked.data);
}

/** A pattern of a list that begins with `(?i)*` ignores case. Nodes of 0.11 would match nothing, so until they are gone case counts. */
function withShardPatterns({ catalogue }: AskedNode, ask: unknown): unknown {
  const fields = Object.entries(ask ?? {}).map(([field, value]) => {
    if (!PATTERN_FIELDS.includes(field) || typeof value !== 'string' || !value.startsWith('(?i)*')) return [field, value];
    return [field, value.replace('(?i)', hasFeature(catalogue, 'caseless-patterns') ? IGNORE_CASE : '')];
  });
  return Object.fromEntries(fields);
}

/** Names by which the broker keeps tenants apart would lead from the default one into the others. @throws BrokerError RMQ-1036. */
function mustBePlain(ask: unknown): void {
  for (const [field, said] of Object.entries(ask ?? {})) {
    if (typeof said !== 'string') continue;
    if ((field === 'clientId' || field === 'group') && isSessionKey(said))
      throw new BrokerError('RMQ-1036', `(${field}: must not contain U+0000)`);
    if ((field === 'topic' || field === 'filter') && isRoutingName(parseShared(said)?.filter ?? said))
      throw new BrokerError('RMQ-1036', `(${field}: $tenant is reserved; name the tenant instead)`);
  }
}

function issueText({ path, message }: { readonly path: readonly PropertyKey[]; readonly message: string }): string {
  const said = message.replace(/^Invalid input: /, '');
  return path.length === 0 ? said : `${path.map(String).join('.')}: ${said}`;
}
