import { ALARM_LIST } from '../../admin/questions/alarms.js';
import type { AnyQuestion } from '../../admin/questions/question.js';
import { ACL } from './access/acl.js';
import { BAN_VERBS } from './access/bans.js';
import { TENANT_VERBS } from './access/tenants.js';
import { USERS } from './access/users.js';
import { AMQP } from './amqp/amqp-verbs.js';
import { ASK_VERB } from './ask.js';
import { AUDIT } from './audit-verbs.js';
import { BACKUP_VERB } from './backup.js';
import { CLIENT_VERBS, TOPIC_VERBS } from './client-verbs.js';
import { CLUSTER } from './cluster-verbs.js';
import { SINK_VERBS, SOURCE_VERBS } from './connectors/connector-verbs.js';
import { RULE_VERBS } from './connectors/rule-verbs.js';
import { SECRET_VERBS } from './connectors/secret-verbs.js';
import { CONSUMER_VERBS, TRANSACTION_VERBS } from './consumer-verbs.js';
import { DASHBOARD_VERB } from './dashboard.js';
import { DEMO_VERB } from './demo/demo.js';
import { EVENTS_VERB } from './events.js';
import { EXPLAIN_VERB } from './explain-verb.js';
import { GROUPS } from './group-verbs.js';
import { IMPORT } from './import/import-verbs.js';
import { JOURNAL } from './journal-verbs.js';
import { CLIENTS } from './mqtt/clients.js';
import { DELAYED, SHARED, SUBSCRIPTIONS, TOPICS } from './mqtt/delivery.js';
import { MQTT_EXPLAIN_VERB } from './mqtt/explain.js';
import { FOLLOW_VERB, MQTT_FOLLOW_VERB } from './mqtt/follow.js';
import { PUBLISH_VERB } from './mqtt/publish.js';
import { RETAINED } from './mqtt/retained.js';
import { SLOW } from './mqtt/slow.js';
import { SUBSCRIBE_VERB } from './mqtt/subscribe.js';
import { AUTO_SUBSCRIBE, REWRITES } from './mqtt/topic-rules.js';
import { TRACES } from './mqtt/traces.js';
import { NODE } from './node-verbs.js';
import { OPERATORS, TOKENS } from './operators.js';
import { OVERVIEW_VERB } from './overview.js';
import { derivedVerb, questionVerb } from './question-verb.js';
import { SCHEMA_VERBS } from './schema-verbs.js';
import { SESSIONS } from './session-verbs.js';
import { STORAGE } from './storage-verbs.js';
import { STREAMS } from './stream-group.js';
import type { Verb, VerbGroup } from './verb.js';

/* All commands of robust-ctl. A question that no command here covers gets one by its name: see `withQuestions`. */

const ALARMS: VerbGroup = {
  topic: 'alarm',
  summary: 'Alarms: problems that need attention',
  verbs: [
    questionVerb('alarm list', ALARM_LIST, {
      examples: ['alarm list', 'alarm list --past --limit 20', 'alarm list -o json'],
      columns: [['ALARM', 'name'], 'subject', ['SINCE', 'activatedAtMs'], ['UNTIL', 'deactivatedAtMs'], 'message'],
    }),
  ],
};

const MQTT: VerbGroup = {
  topic: 'mqtt',
  summary: 'MQTT: publish and subscribe, subscriptions, retained and delayed messages, traces',
  verbs: [PUBLISH_VERB, SUBSCRIBE_VERB, ...[MQTT_EXPLAIN_VERB, MQTT_FOLLOW_VERB, ASK_VERB].map((page) => formerName(page, page.verb))],
  groups: [
    SUBSCRIPTIONS,
    SHARED,
    RETAINED,
    DELAYED,
    TOPICS,
    REWRITES,
    AUTO_SUBSCRIBE,
    SLOW,
    TRACES,
    CLIENTS,
    ...[SESSIONS, USERS, ACL, BAN_VERBS, TENANT_VERBS, ALARMS].map((group) => formerName(group, group.topic)),
  ],
};

export const COMMANDS: VerbGroup = {
  topic: 'robust-ctl',
  summary: 'Manage a running RobustMQ broker. Only journal verify and journal repair need a stopped one',
  verbs: [OVERVIEW_VERB, EXPLAIN_VERB, FOLLOW_VERB, EVENTS_VERB, DASHBOARD_VERB, BACKUP_VERB, DEMO_VERB, ASK_VERB],
  groups: [
    CLIENT_VERBS,
    TOPIC_VERBS,
    STREAMS,
    CONSUMER_VERBS,
    GROUPS,
    TRANSACTION_VERBS,
    SCHEMA_VERBS,
    SESSIONS,
    MQTT,
    AMQP,
    SINK_VERBS,
    SOURCE_VERBS,
    RULE_VERBS,
    SECRET_VERBS,
    USERS,
    ACL,
    BAN_VERBS,
    TENANT_VERBS,
    IMPORT,
    ALARMS,
    NODE,
    CLUSTER,
    JOURNAL,
    STORAGE,
    AUDIT,
    OPERATORS,
    TOKENS,
  ],
};

/** A command that was released below `mqtt` stays there too, and its help points to the current name. */
function formerName<T extends Verb | VerbGroup>(command: T, name: string): T {
  return { ...command, summary: `Same as robust-ctl ${name}` };
}

/** Every verb of a group and of the groups below it, with the words that lead to it. */
export function verbsOf(group: VerbGroup, above: readonly string[] = []): { readonly words: readonly string[]; readonly page: Verb }[] {
  return [
    ...(group.groups ?? []).flatMap((below) => verbsOf(below, [...above, below.topic])),
    ...group.verbs.map((page) => ({ words: [...above, page.verb], page })),
  ];
}

/** Adds a command for each question that has none: `consumer-list` becomes `consumer list`. */
export function withQuestions(root: VerbGroup, questions: readonly AnyQuestion[]): VerbGroup {
  const covered = new Set(verbsOf(root).flatMap(({ page }) => page.covers.map(({ name }) => name)));
  return questions.filter(({ name }) => !covered.has(name)).reduce((tree, question) => add(tree, [], question), root);
}

/** Descends into existing groups. Of the words that remain, the last is the verb and the others name one new group. */
function add(group: VerbGroup, above: readonly string[], question: AnyQuestion): VerbGroup {
  const { groups = [], verbs } = group;
  const rest = question.name.slice(above.join('-').length).replace(/^-/, '');
  const below = groups.find(({ topic }) => rest.startsWith(`${topic}-`));
  if (below !== undefined)
    return { ...group, groups: groups.map((one) => (one === below ? add(one, [...above, one.topic], question) : one)) };
  // A command that already has these words keeps them. The question stays reachable by `ask`, and a test asks for a layout.
  if (verbs.some(({ verb }) => verb === rest) || groups.some(({ topic }) => topic === rest)) return group;
  const topic = rest.slice(0, Math.max(0, rest.lastIndexOf('-')));
  if (topic === '' || verbs.some(({ verb }) => verb === topic))
    return { ...group, verbs: [...verbs, derivedVerb([...above, rest].join(' '), question)] };
  const page = derivedVerb([...above, topic, rest.slice(topic.length + 1)].join(' '), question);
  return { ...group, groups: [...groups, { topic, summary: page.summary, verbs: [page] }] };
}
