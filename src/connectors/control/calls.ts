import * as z from 'zod';
import type { GateRefusal } from '../../base/entries.js';
import { BrokerError } from '../../base/errors.js';
import { sliceValues } from '../../base/joined-values.js';
import { callerIn } from '../../broker/topics/gate/ports.js';
import { ownerOfPlan } from '../delivery/connector-run.js';
import { deadLetterCursor } from '../delivery/cursors.js';
import { DEAD_LETTERS_PREFIX, openDeadLetter } from '../delivery/dead-letters.js';
import { deliveryForm } from '../delivery/delivery-options.js';
import { redactorOf, textOfFault, withConnection, within } from '../delivery/faults.js';
import { answersOfAll, placeOfCursor } from '../delivery/log-reader.js';
import { headersOfConnector, loadOf, outgoingOf, passGate, storeRecords } from '../delivery/outgoing.js';
import type { ConnectorSite } from '../delivery/ports.js';
import { parseState } from '../delivery/progress.js';
import { REPUBLISH } from '../delivery/republish.js';
import { Selection } from '../delivery/selection.js';
import { type KnownType, type Opener, sinkOf, sourceOf, typeNameOf } from '../delivery/targets.js';
import type { Connection, RowMapping, SinkWriter } from '../ports.js';
import { SINK_TYPES } from '../types/sink-types.js';
import { SOURCE_TYPES } from '../types/source-types.js';
import { dryRun, recentRecords, recordsAt, shownRecord } from './dry-run.js';
import { findingsOfInput, findingsOfMistake } from './findings.js';
import { loopThrough } from './loops.js';
import type {
  ConnectorCalls,
  ConnectorKind,
  ConnectorName,
  ConnectorPlan,
  DeadLetterPage,
  InputFindings,
  Inspection,
  PushedMessages,
  TypeDescription,
} from './ports.js';
import { proposalFor } from './propose-table.js';
import { type PreviewFindings, previewRows } from './row-preview.js';

const TEST_MS = 10_000;
const PREVIEW_MS = 9000;
const UNTESTED = { connectionFault: null, preview: null, warnings: [] } as const;
const LIST_MS = 5000;
/** A shard stores the records of one push in one turn, so a longer request is stored in parts. */
const PUSH_RECORDS_MAX = 2000;

/** What operators ask of a connector thread. @param plans those of all connectors, wherever they run. */
export function connectorCalls(site: ConnectorSite, plans: () => readonly ConnectorPlan[]): ConnectorCalls {
  const planOf = ({ tenant, name }: ConnectorName): ConnectorPlan => {
    const plan = plans().find((one) => one.tenant === tenant && one.name === name);
    if (plan === undefined) throw new BrokerError('RMQ-1023', `(connector "${name}")`);
    return plan;
  };
  return {
    types: async () => [
      ...[...SINK_TYPES, REPUBLISH].map((type) => describe('sink', type, [type.options, deliveryForm(type.batch)])),
      ...SOURCE_TYPES.map((type) => describe('source', type, [type.options])),
    ],
    inspect: (plan, shouldConnect, others = plans()) => inspect(site, plan, others, shouldConnect),
    proposeTable: (plan) => proposalFor(site, plan),
    dryRun: (request) => dryRun(site, request),
    deadLetters: async (connector, from, countMax) => await deadLetters(site, planOf(connector), from, countMax),
    push: async (source, messages, address) => await push(site, planOf(source), messages, address),
  };
}

function describe(kind: ConnectorKind, type: KnownType, forms: readonly z.ZodType[]): TypeDescription {
  const options = forms.flatMap((form) => {
    const { properties = {}, required = [] } = z.toJSONSchema(form, { io: 'input', unrepresentable: 'any' });
    return Object.entries(properties).map(([name, field]) => {
      const { description = '', default: fallback } = typeof field === 'object' ? field : {};
      return { name, description: fallback ? `${description} (default: ${fallback})` : description, isRequired: required.includes(name) };
    });
  });
  const { name, schemes, exampleUrl, guarantee, secretOptions } = type;
  return { kind, name, schemes, exampleUrl, guarantee, secretOptions, options };
}

async function inspect(
  site: ConnectorSite,
  plan: ConnectorPlan,
  others: readonly ConnectorPlan[],
  shouldConnect: boolean,
): Promise<Inspection> {
  const redact = redactorOf(plan);
  const isSink = plan.kind === 'sink';
  let opener: Opener<Connection & Pick<SinkWriter, 'readMapping' | 'takesRawPayloads'>>;
  let findings: InputFindings;
  try {
    opener = isSink ? sinkOf(site, plan, () => {}) : sourceOf(site, plan);
    findings = findingsOfInput(site, plan.tenant, isSink ? new Selection(plan.definition) : null);
    const loop = isSink ? loopThrough(plan, others, site.streamsOf(plan.tenant)) : null;
    if (loop !== null) throw new Error(`the sink would read its own output, in a loop: ${loop.join(' -> ')}`);
  } catch (error) {
    return { ...findingsOfMistake(error, redact), type: typeNameOf(plan), guarantee: '', ...UNTESTED };
  }
  const inspection = { ...findings, type: opener.type.name, guarantee: opener.type.guarantee, ...UNTESTED };
  if (!shouldConnect) return inspection;
  try {
    const { notes, mapping } = await withConnection(opener.open(), TEST_MS, undefined, (connection) => {
      const hasFields = !connection.takesRawPayloads || plan.definition.sql !== '';
      const testing = connection.check().then(async (notes) => ({ notes, mapping: hasFields && (await connection.readMapping?.()) }));
      return within(testing, TEST_MS);
    });
    const shown = mapping ? await previewOf(site, plan, mapping) : { notes: [] };
    return { ...inspection, ...shown, notes: [...findings.notes, ...notes.map(redact), ...shown.notes] };
  } catch (error) {
    return { ...inspection, connectionFault: redact(textOfFault(error)) };
  }
}

/** A preview that fails, for example while a partition has no leader, does not keep the sink from being created. */
async function previewOf(site: ConnectorSite, plan: ConnectorPlan, mapping: RowMapping): Promise<PreviewFindings> {
  try {
    return await within(
      recentRecords(site, plan).then((recent) => previewRows(mapping, recent)),
      PREVIEW_MS,
    );
  } catch (error) {
    return { preview: null, warnings: [...mapping.cautions.values()], notes: [`No row can be shown: ${textOfFault(error)}.`] };
  }
}

async function deadLetters(site: ConnectorSite, plan: ConnectorPlan, from: number, countMax: number): Promise<DeadLetterPage> {
  const { tenant } = plan;
  const stream = DEAD_LETTERS_PREFIX + plan.name;
  const waiting = deadLetterCursor(site, plan, parseState((await site.ask('peek', ownerOfPlan(site, plan))).text));
  if (waiting === null) return { stream, letters: [], next: null, end: 0 };
  const [{ end }] = await answersOfAll(() => site.ask('measure', { tenant, places: [placeOfCursor(waiting)] }));
  const cursor = { ...waiting, next: Math.max(from, waiting.next), stop: end };
  const letters: DeadLetterPage['letters'][number][] = [];
  for await (const stored of recordsAt(site, tenant, countMax > 0 ? [cursor] : [], performance.now() + LIST_MS)) {
    const letter = openDeadLetter(stored);
    if (letter !== null)
      letters.push({ ...shownRecord(letter.record), number: stored.offset, reason: letter.reason, refusedAtMs: stored.timestampMs });
    if (letters.length >= countMax) break;
  }
  return { stream, letters, next: cursor.next < end ? cursor.next : null, end };
}

async function push(
  site: ConnectorSite,
  plan: ConnectorPlan,
  { values, ...shared }: PushedMessages,
  address: string,
): Promise<GateRefusal | string | null> {
  const fault = site.faultOfDestination(shared.destination);
  if (fault !== null) return fault;
  const [bytes, { length: count }] = values;
  const message = { ...shared, value: new Uint8Array(0) };
  const load = { messages: count, bytes: count * loadOf([message]).bytes + bytes.length };
  const refusal = await passGate(site, 'http-source', callerIn(plan.tenant, address), load);
  if (refusal !== null) return refusal;
  const [destination, record] = outgoingOf(message, headersOfConnector(plan.name));
  for (let at = 0; at < count; at += PUSH_RECORDS_MAX) {
    const records = [[destination, record, sliceValues(values, at, at + PUSH_RECORDS_MAX)] as const];
    await storeRecords(site, plan, records, () => site.ask('push', { owner: ownerOfPlan(site, plan), records }));
  }
  return null;
}
