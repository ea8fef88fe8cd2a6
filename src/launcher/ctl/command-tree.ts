import type { AnyQuestion } from '../../admin/questions/question.js';
import { ACL } from './access/acl.js';
import { BAN_VERBS } from './access/bans.js';
import { ROLE_VERBS } from './access/roles.js';
import { TENANT_VERBS } from './access/tenants.js';
import { USERS } from './access/users.js';
import { ALARMS } from './alarm-verbs.js';
import { AMQP } from './amqp/amqp-verbs.js';
import { ASK_VERB } from './ask.js';
import { AUDIT } from './audit-verbs.js';
import { BACKUP_VERB } from './backup.js';
import { BACKUP_STATUS_VERB } from './backup-status.js';
import { CLIENT_VERBS, TOPIC_VERBS } from './client-verbs.js';
import { CLUSTER } from './cluster-verbs.js';
import { COMPLETION_VERB } from './completion-verb.js';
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
import { FOLLOW_VERB } from './mqtt/follow.js';
import { PUBLISH_BATCH_VERB, PUBLISH_VERB } from './mqtt/publish.js';
import { RETAINED } from './mqtt/retained.js';
import { SLOW } from './mqtt/slow.js';
import { SUBSCRIBE_VERB } from './mqtt/subscribe.js';
import { AUTO_SUBSCRIBE, REWRITES } from './mqtt/topic-rules.js';
import { TRACES } from './mqtt/traces.js';
import { NODE } from './node-verbs.js';
import { OPERATORS, TOKENS } from './operators.js';
import { OVERVIEW_VERB } from './overview.js';
import { derivedVerb } from './question-verb.js';
import { CONTEXT_VERBS } from './remote/context-verbs.js';
import { SCHEMA_VERBS } from './schema-verbs.js';
import { SESSIONS } from './session-verbs.js';
import { STATE } from './state/state-verbs.js';
import { STORAGE } from './storage-verbs.js';
import { STREAMS } from './stream-group.js';
import type { Verb, VerbGroup } from './verb.js';

/* All commands of robust-ctl. A question that no command here covers gets one by its name: see `withQuestions`. */

/** Commands by their word. In the bundle, each function loads its module at the first call: see `LATE` in bin/bundle-texts.js. */
type CommandTable = Readonly<Record<string, (wordsBelow: readonly string[]) => Verb | VerbGroup>>;

const MQTT_COMMANDS: CommandTable = {
  publish: () => PUBLISH_VERB,
  'publish-batch': () => PUBLISH_BATCH_VERB,
  subscribe: () => SUBSCRIBE_VERB,
  subscription: () => SUBSCRIPTIONS,
  shared: () => SHARED,
  retained: () => RETAINED,
  delayed: () => DELAYED,
  topics: () => TOPICS,
  rewrite: () => REWRITES,
  'auto-subscribe': () => AUTO_SUBSCRIBE,
  slow: () => SLOW,
  trace: () => TRACES,
  client: () => CLIENTS,
};

const COMMANDS: CommandTable = {
  overview: () => OVERVIEW_VERB,
  explain: () => EXPLAIN_VERB,
  follow: () => FOLLOW_VERB,
  events: () => EVENTS_VERB,
  dashboard: () => DASHBOARD_VERB,
  backup: () => BACKUP_VERB,
  'backup-status': () => BACKUP_STATUS_VERB,
  demo: () => DEMO_VERB,
  ask: () => ASK_VERB,
  client: () => CLIENT_VERBS,
  topic: () => TOPIC_VERBS,
  stream: () => STREAMS,
  consumer: () => CONSUMER_VERBS,
  group: () => GROUPS,
  transaction: () => TRANSACTION_VERBS,
  schema: () => SCHEMA_VERBS,
  session: () => SESSIONS,
  mqtt: (words) => ({
    topic: 'mqtt',
    summary: 'MQTT: publish and subscribe, subscriptions, retained and delayed messages, traces',
    ...select(MQTT_COMMANDS, words),
  }),
  amqp: () => AMQP,
  sink: () => SINK_VERBS,
  source: () => SOURCE_VERBS,
  rule: () => RULE_VERBS,
  secret: () => SECRET_VERBS,
  user: () => USERS,
  role: () => ROLE_VERBS,
  acl: () => ACL,
  ban: () => BAN_VERBS,
  tenant: () => TENANT_VERBS,
  state: () => STATE,
  import: () => IMPORT,
  alarm: () => ALARMS,
  node: () => NODE,
  cluster: () => CLUSTER,
  journal: () => JOURNAL,
  storage: () => STORAGE,
  audit: () => AUDIT,
  operator: () => OPERATORS,
  token: () => TOKENS,
  context: () => CONTEXT_VERBS,
  completion: () => COMPLETION_VERB,
};

/** Returns the branch of the tree that the first words name, or the whole tree if they name none. */
export function commandTree(words: readonly string[] = []): VerbGroup {
  return {
    topic: 'robust-ctl',
    summary: 'Manage a running RobustMQ broker. Only journal verify and journal repair need a stopped one',
    ...select(COMMANDS, words),
  };
}

function select(table: CommandTable, [word = '', ...wordsBelow]: readonly string[]): Pick<VerbGroup, 'verbs' | 'groups'> {
  const commands = Object.hasOwn(table, word) ? [table[word](wordsBelow)] : Object.values(table).map((load) => load([]));
  return { verbs: commands.filter((command) => 'verb' in command), groups: commands.filter((command) => 'topic' in command) };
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
