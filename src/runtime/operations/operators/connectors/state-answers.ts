import type { ConnectorDetails, ConnectorRow, DeadLetterRow, TenantListAsk } from '../../../../admin/questions/connector-forms.js';
import {
  type ConnectorQuestions,
  type ResetAsk,
  type RetryAsk,
  SINK_RETRY,
  SINK_SKIP,
  SINKS,
  SOURCES,
} from '../../../../admin/questions/connectors.js';
import type { Done, Page, PageAsk } from '../../../../admin/questions/question.js';
import type { ConnectorKind, ConnectorName } from '../../../../connectors/control/ports.js';
import type { ConnectorValue } from '../../../../metadata/catalogue/resources.js';
import { type Answerer, type AskedNode, answerer } from '../answers/answerer.js';
import { notACursor, pageOfAll } from '../answers/pages.js';
import { RecordDecoding } from '../answers/record-decoding.js';
import { change } from '../answers/resource-answers.js';
import type { Silent } from '../questions.js';
import { shownPayload } from './excerpt.js';
import { periodOf } from './given-times.js';
import {
  connectorsOf,
  findConnector,
  notFound,
  ownedBySettings,
  refused,
  storedDefinition,
  withDefinition,
  withEnabled,
} from './ground.js';
import { connectorRows, reportOf, untilReported } from './reports.js';

/* Shows and steers running sinks and sources, and their dead letters. */

async function list(node: AskedNode, kind: ConnectorKind, ask: TenantListAsk): Promise<Page<ConnectorRow>> {
  const { rows, silent } = await connectorRows(node, ask.tenant);
  const brief = rows.filter((row) => row.kind === kind).map(({ partitions: _partitions, options: _options, sql: _sql, ...row }) => row);
  return { ...pageOfAll(brief, ask), silent };
}

async function show(node: AskedNode, kind: ConnectorKind, { tenant, name }: ConnectorName): Promise<ConnectorDetails & Partial<Silent>> {
  const { rows, silent } = await connectorRows(node, tenant, name);
  const row = rows.find((one) => one.kind === kind);
  if (row === undefined) throw notFound(kind, name);
  // A silent node matters only if no other one runs the connector.
  return row.node === undefined ? { ...row, silent } : row;
}

function store(node: AskedNode, value: ConnectorValue, expected: number): Promise<void> {
  return change(node, { kind: 'put-connector', value, expected }, `${value.type} "${value.name}"`);
}

async function setEnabled(node: AskedNode, kind: ConnectorKind, key: ConnectorName, isEnabled: boolean): Promise<Done> {
  const record = findConnector(node.catalogue, kind, key);
  const value = withEnabled(record, isEnabled);
  if (record.isEnabled !== isEnabled || record.settings !== value.settings) await store(node, value, record.revision);
  if (isEnabled) return { text: `resumed ${kind} "${key.name}"` };
  // Operators pause a connector before they work on its target, so the answer waits for it.
  const hasStopped = await untilReported(node, key, ({ state }) => state === 'paused');
  return { text: `paused ${kind} "${key.name}"${hasStopped ? '' : '; its last batch may still be under way'}` };
}

async function reset(node: AskedNode, kind: ConnectorKind, ask: ResetAsk): Promise<Done> {
  const record = findConnector(node.catalogue, kind, ask);
  const definition = storedDefinition(record);
  if (ask.until !== undefined && definition.origin === 'settings') throw ownedBySettings('end of the sink', ask.name);
  const period = periodOf(definition, ask, node.clock.nowMs());
  const epochBefore = (await reportOf(node, ask))?.epoch ?? 0;
  await store(node, withDefinition(record, { ...period, resets: definition.resets + 1 }), record.revision);
  await untilReported(node, ask, ({ epoch, state }) => epoch > epochBefore && state !== 'starting');
  const start = period.fromMs === 0 ? 'the oldest record' : new Date(period.fromMs).toISOString();
  return { text: `${kind} "${ask.name}" ${kind === 'sink' ? `begins again at ${start}` : 'forgets its position'}${whenOf(record)}` };
}

async function listDeadLetters(node: AskedNode, kind: ConnectorKind, ask: ConnectorName & PageAsk): Promise<Page<DeadLetterRow>> {
  const { tenant, name } = findConnector(node.catalogue, kind, ask);
  if (!/^\d{0,15}$/.test(ask.after)) throw notACursor();
  const { letters, next } = await connectorsOf(node).deadLetters({ tenant, name }, Number(ask.after), ask.limit);
  const decodings = new Map<string, RecordDecoding>();
  const items: DeadLetterRow[] = [];
  for (const letter of letters) {
    const { stream, payload, payloadBytes: bytes, timestampMs } = letter;
    const decoding = decodings.get(stream) ?? (await RecordDecoding.open(node, tenant, stream));
    decodings.set(stream, decoding);
    const value = { base64: Buffer.from(payload).toString('base64') };
    items.push({ ...letter, ...shownPayload(letter), ...(await decoding.decode({ key: null, value, bytes, timestampMs })) });
  }
  return {
    items,
    next: next === null ? null : String(next),
    silent: [],
  };
}

async function settle(node: AskedNode, kind: ConnectorKind, ask: RetryAsk, mark: 'retryBelow' | 'discardBelow'): Promise<Done> {
  const { tenant, name, through = Number.POSITIVE_INFINITY } = ask;
  const record = findConnector(node.catalogue, kind, ask);
  const { letters, end } = await connectorsOf(node).deadLetters({ tenant, name }, 0, 1);
  const below = Math.min(end, through + 1);
  const count = below - (letters.at(0)?.number ?? below);
  if (count <= 0) return { text: `${kind} "${name}" has no ${ask.through === undefined ? '' : 'such '}dead letters` };
  await store(node, withDefinition(record, { [mark]: below, ...(ask.isForced && { forceBelow: below }) }), record.revision);
  const what = `${count} dead letter${count === 1 ? '' : 's'}`;
  return {
    text: mark === 'retryBelow' ? `${kind} "${name}" tries ${what} again${whenOf(record)}` : `discarded ${what} of ${kind} "${name}"`,
  };
}

async function skip(node: AskedNode, key: ConnectorName): Promise<Done> {
  const record = findConnector(node.catalogue, 'sink', key);
  const before = await reportOf(node, key);
  const state = record.isEnabled ? (before?.state ?? 'starting') : 'paused';
  if (before === undefined || (state !== 'misconfigured' && state !== 'unavailable'))
    throw refused(`sink "${key.name}" is ${state}`, 'Only a sink that is misconfigured or unavailable can skip a record');
  await store(node, withDefinition(record, { skips: (storedDefinition(record).skips ?? 0) + 1 }), record.revision);
  const hasSkipped = await untilReported(node, key, ({ counts }) => counts.deadLetters > before.counts.deadLetters);
  const outcome = hasSkipped
    ? 'has made a dead letter of the failing record'
    : 'has skipped nothing yet; it skips one record if it can connect and its current batch still fails';
  return { text: `sink "${key.name}" ${outcome}` };
}

function whenOf({ isEnabled }: ConnectorValue): string {
  return isEnabled ? '' : ' when it is resumed';
}

function answersOf(kind: ConnectorKind, questions: ConnectorQuestions): Answerer[] {
  return [
    answerer(questions.list, (node, ask) => list(node, kind, ask)),
    answerer(questions.show, async (node, ask) => {
      const { revision } = findConnector(node.catalogue, kind, ask);
      return { ...(await show(node, kind, ask)), revision };
    }),
    answerer(questions.pause, (node, ask) => setEnabled(node, kind, ask, false)),
    answerer(questions.resume, (node, ask) => setEnabled(node, kind, ask, true)),
    answerer(questions.reset, (node, ask) => reset(node, kind, ask)),
    answerer(questions.deadLetters, (node, ask) => listDeadLetters(node, kind, ask)),
    answerer(questions.discard, (node, ask) => settle(node, kind, ask, 'discardBelow')),
  ];
}

export const CONNECTOR_STATE_ANSWERS: readonly Answerer[] = [
  ...answersOf('sink', SINKS),
  answerer(SINK_RETRY, (node, ask) => settle(node, 'sink', ask, 'retryBelow')),
  answerer(SINK_SKIP, skip),
  ...answersOf('source', SOURCES),
];
