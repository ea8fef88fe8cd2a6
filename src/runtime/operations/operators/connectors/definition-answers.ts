import type { ConnectorSaved, ConnectorTest } from '../../../../admin/questions/connector-forms.js';
import {
  type ConnectorAsk,
  type ConnectorQuestions,
  type DeleteAsk,
  type SaveAsk,
  SINK_PROPOSE_TABLE,
  SINKS,
  SOURCES,
} from '../../../../admin/questions/connectors.js';
import type { AskOf, Done } from '../../../../admin/questions/question.js';
import { BrokerError } from '../../../../base/errors.js';
import type { ConnectorKind, Inspection, TableProposal } from '../../../../connectors/control/ports.js';
import { definitionOf } from '../../../serving/connectors/plans.js';
import { isFromSettings } from '../../../serving/connectors/settings-origin.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import { pageOfAll } from '../answers/pages.js';
import { change, checkRevision } from '../answers/resource-answers.js';
import { adviceFor, withEventsStream } from './advice.js';
import { defineConnector } from './define-connector.js';
import { Draft, deleteOrphanedSecrets } from './draft.js';
import { shownPayload } from './excerpt.js';
import { checkTenant, connectorsOf, deadLetterStreamOf, findConnector, invalid, ownedBySettings, refused } from './ground.js';
import { untilReported } from './reports.js';

/* Creates, changes, tests and deletes sinks and sources. */

async function inspect(node: AskedNode, draft: Draft, kind: ConnectorKind, ask: SaveAsk): Promise<Inspection> {
  checkTenant(node.catalogue, ask.tenant);
  const plan = await defineConnector(node, draft, { ...ask, kind, origin: 'command' });
  if (ask.shouldTest) await draft.commitBindings();
  return await connectorsOf(node).inspect(plan, ask.shouldTest);
}

async function test(node: AskedNode, kind: ConnectorKind, ask: ConnectorAsk): Promise<ConnectorTest> {
  if (ask.url === undefined && ask.secrets?.url === undefined) findConnector(node.catalogue, kind, ask);
  const inspection = await inspect(node, new Draft(node, ask.tenant), kind, { ...ask, shouldTest: true });
  return answerOf(node, ask, inspection);
}

function answerOf(node: AskedNode, ask: ConnectorAsk, { preview, warnings, ...findings }: Inspection): ConnectorTest {
  return {
    ...findings,
    ...(preview !== null && { preview: { ...preview, record: { ...preview.record, ...shownPayload(preview.record) } } }),
    advice: [...warnings.map((text) => ({ text, command: '' })), ...adviceFor(node.catalogue, ask, findings)],
  };
}

/** The draft is never committed, and nothing connects to the target. */
async function proposeTable(node: AskedNode, ask: ConnectorAsk): Promise<TableProposal> {
  checkTenant(node.catalogue, ask.tenant);
  if (ask.url === undefined && ask.secrets?.url === undefined) findConnector(node.catalogue, 'sink', ask);
  const plan = await defineConnector(node, new Draft(node, ask.tenant), { ...ask, kind: 'sink', origin: 'command' });
  return await connectorsOf(node).proposeTable(plan);
}

export async function saveConnector(node: AskedNode, kind: ConnectorKind, ask: SaveAsk, verb: string): Promise<ConnectorSaved> {
  const draft = new Draft(node, ask.tenant);
  const inspection = await inspect(node, draft, kind, ask);
  if (inspection.mistake !== null) throw invalid(inspection.mistake.message);
  if (inspection.connectionFault !== null) throw new BrokerError('RMQ-1048', `(${inspection.connectionFault})`);
  await draft.commit();
  const findings = await withEventsStream(node, ask.tenant, inspection);
  return { text: `${verb} ${kind} "${ask.name}"`, ...answerOf(node, ask, findings) };
}

async function create(node: AskedNode, kind: ConnectorKind, ask: SaveAsk): Promise<ConnectorSaved> {
  if (node.catalogue.get('connector', ask)?.type === kind)
    throw refused(`the ${kind} "${ask.name}" already exists`, `Choose another name, or use \`robust-ctl ${kind} update\``);
  const saved = await saveConnector(node, kind, ask, 'created');
  // Once it has started, its first offsets are fixed, so it also gets later records that carry an old timestamp.
  await untilReported(node, ask, ({ state }) => state !== 'starting');
  return saved;
}

async function update(node: AskedNode, kind: ConnectorKind, { expected, ...ask }: AskOf<typeof SINKS.update>): Promise<ConnectorSaved> {
  const known = findConnector(node.catalogue, kind, ask);
  if (isFromSettings(known)) throw ownedBySettings(kind, ask.name);
  checkRevision(`${kind} "${ask.name}"`, known.revision, expected);
  return await saveConnector(node, kind, ask, 'updated');
}

async function remove(node: AskedNode, kind: ConnectorKind, { withDeadLetters = false, ...key }: DeleteAsk): Promise<Done> {
  const record = findConnector(node.catalogue, kind, key);
  const hasRun = typeof definitionOf(record) !== 'string';
  if (hasRun && isFromSettings(record)) throw ownedBySettings(kind, key.name);
  const stream = { tenant: key.tenant, name: deadLetterStreamOf(key.name) };
  const ownsStream = (): boolean => hasRun && node.catalogue.get('stream', stream) !== null;
  if (!withDeadLetters && ownsStream() && (await connectorsOf(node).deadLetters(key, 0, 1)).letters.length > 0)
    throw refused(`the ${kind} "${key.name}" has dead letters that wait`, 'Retry or discard them first, or pass --with-dead-letters');
  await change(node, { kind: 'delete-connector', key, expected: record.revision }, `${kind} "${key.name}"`);
  await deleteOrphanedSecrets(node, key.tenant);
  if (ownsStream()) await node.changeCatalogue([{ kind: 'delete-stream', key: stream, expected: null }]);
  return { text: `deleted ${kind} "${key.name}"` };
}

function answersOf(kind: ConnectorKind, questions: ConnectorQuestions): Answerer[] {
  return [
    answerer(questions.types, async (node, ask) => {
      const types = (await connectorsOf(node).types()).filter((type) => type.kind === kind);
      return pageOfAll(types, ask);
    }),
    answerer(questions.create, (node, ask) => create(node, kind, ask)),
    answerer(questions.update, (node, ask) => update(node, kind, ask)),
    answerer(questions.test, (node, ask) => test(node, kind, ask)),
    answerer(questions.delete, (node, ask) => remove(node, kind, ask)),
  ];
}

export const CONNECTOR_DEFINITION_ANSWERS: readonly Answerer[] = [
  ...answersOf('sink', SINKS),
  ...answersOf('source', SOURCES),
  answerer(SINK_PROPOSE_TABLE, proposeTable),
];
