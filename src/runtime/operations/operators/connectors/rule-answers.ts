import type { AskOf, Done } from '../../../../admin/questions/question.js';
import {
  type DryRunAnswer,
  type DryRunAsk,
  RULE_CREATE,
  RULE_DELETE,
  RULE_LIST,
  RULE_SHOW,
  RULE_TEST,
  RULE_UPDATE,
  type RuleAsk,
  type RuleFindings,
  type RuleRow,
} from '../../../../admin/questions/sql-rules.js';
import { BrokerError } from '../../../../base/errors.js';
import { isTopicName } from '../../../../broker/topics/names/topic-syntax.js';
import type { ConnectorName, ConnectorPlan, DryRunRequest, InputFindings } from '../../../../connectors/control/ports.js';
import type { ResourceRecord, RuleValue } from '../../../../metadata/catalogue/resources.js';
import type { CatalogueReader } from '../../../../metadata/ports.js';
import { plansOf } from '../../../serving/connectors/plans.js';
import { isFromSettings, ruleValue } from '../../../serving/connectors/settings-origin.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import { pageOfAll } from '../answers/pages.js';
import { change, checkRevision } from '../answers/resource-answers.js';
import { adviceFor, withEventsStream } from './advice.js';
import { Draft } from './draft.js';
import { shownPayload } from './excerpt.js';
import {
  type ConnectorGround,
  checkTenant,
  connectorsOf,
  findConnector,
  invalid,
  notFound,
  ownedBySettings,
  recordsOf,
  refused,
  storedDefinition,
} from './ground.js';

/* Named rules, and the dry run. */

/** Checks a rule of the draft, and the sinks that use it: a change may make one of them feed itself. @throws BrokerError RMQ-1047. */
export async function checkRule(
  ground: ConnectorGround,
  draft: Draft,
  rule: RuleAsk,
): Promise<InputFindings & { readonly isUsed: boolean }> {
  const { tenant, sql } = rule;
  const connectors = connectorsOf(ground);
  const { results: _results, ...findings } = await connectors.dryRun({ tenant, filters: [], streams: [], sql, on: { last: 0 } });
  if (findings.mistake !== null) throw invalid(findings.mistake.message);
  const users = usersOf(rule, plansOf(draft.reader));
  for (const plan of users.filter(({ fault }) => fault === null)) {
    const { mistake } = await connectors.inspect(plan, false);
    if (mistake !== null) throw invalid(`sink "${plan.name}": ${mistake.message}`);
  }
  return { ...findings, isUsed: users.length > 0 };
}

function usersOf({ tenant, name }: ConnectorName, plans: readonly ConnectorPlan[]): ConnectorPlan[] {
  return plans.filter((plan) => plan.tenant === tenant && plan.definition.rule === name);
}

function findRule(reader: CatalogueReader, key: ConnectorName): ResourceRecord<'rule'> {
  const rule = reader.get('rule', key);
  if (rule === null) throw notFound('rule', key.name);
  return rule;
}

function rowOf(rule: RuleValue, plans: readonly ConnectorPlan[]): RuleRow {
  const { tenant, name, sql } = rule;
  return {
    tenant,
    name,
    sql,
    origin: isFromSettings(rule) ? 'settings' : 'command',
    usedBy: usersOf(rule, plans).map((plan) => plan.name),
  };
}

async function save(node: AskedNode, ask: RuleAsk, verb: string): Promise<RuleFindings & Done> {
  const draft = new Draft(node, ask.tenant);
  draft.put('rule', ruleValue(ask, 'command'));
  const { isUsed, ...checked } = await checkRule(node, draft, ask);
  await draft.commit();
  const findings = isUsed ? await withEventsStream(node, ask.tenant, checked) : checked;
  return { text: `${verb} rule "${ask.name}"`, ...findings, advice: adviceFor(node.catalogue, ask, findings) };
}

async function create(node: AskedNode, ask: RuleAsk): Promise<RuleFindings & Done> {
  checkTenant(node.catalogue, ask.tenant);
  if (node.catalogue.get('rule', ask) !== null)
    throw refused(`the rule "${ask.name}" already exists`, 'Choose another name, or use `robust-ctl rule update`');
  return await save(node, ask, 'created');
}

async function update(node: AskedNode, { expected, ...ask }: AskOf<typeof RULE_UPDATE>): Promise<RuleFindings & Done> {
  const known = findRule(node.catalogue, ask);
  if (isFromSettings(known)) throw ownedBySettings('rule', ask.name);
  checkRevision(`rule "${ask.name}"`, known.revision, expected);
  return await save(node, ask, 'updated');
}

async function remove(node: AskedNode, key: ConnectorName): Promise<Done> {
  const rule = findRule(node.catalogue, key);
  const { origin, usedBy } = rowOf(rule, plansOf(node.catalogue, key.tenant));
  if (origin === 'settings') throw ownedBySettings('rule', key.name);
  if (usedBy.length > 0) throw refused(`the rule "${key.name}" is used by ${usedBy.join(', ')}`, 'Change or delete those sinks first');
  await change(node, { kind: 'delete-rule', key, expected: rule.revision }, `rule "${key.name}"`);
  return { text: `deleted rule "${key.name}"` };
}

async function dryRun(node: AskedNode, ask: DryRunAsk): Promise<DryRunAnswer> {
  const { tenant } = ask;
  checkTenant(node.catalogue, tenant);
  const run = await connectorsOf(node).dryRun({ tenant, ...inputOf(node.catalogue, ask), on: recordsFor(ask) });
  const results = run.results.map((result) => ({ ...result, ...shownPayload(result) }));
  return { ...run, results, advice: adviceFor(node.catalogue, { tenant, name: ask.name || ask.sink }, run) };
}

function inputOf(reader: CatalogueReader, ask: DryRunAsk): Omit<DryRunRequest, 'tenant' | 'on'> {
  const { tenant, name, sink } = ask;
  if ([ask.sql, name, sink].filter((text) => text !== '').length !== 1)
    throw new BrokerError('RMQ-1036', '(give exactly one of these: SQL, the name of a rule, or the name of a sink)');
  if (sink === '') return { filters: [], streams: [], sql: name === '' ? ask.sql : findRule(reader, { tenant, name }).sql };
  const { filters, streams, sql, rule } = storedDefinition(findConnector(reader, 'sink', { tenant, name: sink }));
  return { filters, streams, sql: rule === '' ? sql : findRule(reader, { tenant, name: rule }).sql };
}

function recordsFor({ last, topic, payload, encoding, clientId, user }: DryRunAsk): DryRunRequest['on'] {
  if (topic + payload + clientId + user === '') return { last };
  if (topic === '' || !isTopicName(topic)) throw new BrokerError('RMQ-1036', '(topic: a sample message needs a topic without wildcards)');
  if (encoding === 'base64' && !/^[\w+/\s-]*={0,2}$/.test(payload)) throw new BrokerError('RMQ-1036', '(payload: it is not base64)');
  return {
    sample: { topic, payload: new Uint8Array(Buffer.from(payload, encoding === 'text' ? 'utf8' : 'base64')), clientId, userName: user },
  };
}

export const SQL_RULE_ANSWERS: readonly Answerer[] = [
  answerer(RULE_LIST, async ({ catalogue }, ask) => {
    const page = pageOfAll(recordsOf(catalogue, 'rule', ask.tenant), ask);
    const plans = plansOf(catalogue, ask.tenant || undefined);
    return { ...page, items: page.items.map((rule) => rowOf(rule, plans)) };
  }),
  answerer(RULE_SHOW, async ({ catalogue }, key) => {
    const rule = findRule(catalogue, key);
    return { ...rowOf(rule, plansOf(catalogue, key.tenant)), revision: rule.revision };
  }),
  answerer(RULE_CREATE, create),
  answerer(RULE_UPDATE, update),
  answerer(RULE_DELETE, remove),
  answerer(RULE_TEST, dryRun),
];
