import { randomUUID } from 'node:crypto';
import type { SaveAsk } from '../../../../admin/questions/connectors.js';
import { DEFAULT_TENANT, isRoutingName } from '../../../../base/tenant-names.js';
import { checkFilter } from '../../../../broker/topics/names/topic-syntax.js';
import { RETAINED } from '../../../../broker/topics/streams/definition.js';
import { isStreamName } from '../../../../broker/topics/streams/topic-name.js';
import type { ConnectorDefinition, ConnectorKind, ConnectorPlan } from '../../../../connectors/control/ports.js';
import { JSON_LENGTH_MAX } from '../../../../metadata/catalogue/limits.js';
import { faultOfFeature } from '../../../../metadata/feature-level.js';
import { migrationMarkOf } from '../../../core/migrations/former-sinks.js';
import { EMPTY_DEFINITION, planOf } from '../../../serving/connectors/plans.js';
import { commandLine } from './advice.js';
import { defineTarget } from './define-target.js';
import type { Draft } from './draft.js';
import { periodOf } from './given-times.js';
import { type ConnectorGround, connectorsOf, deadLetterStreamOf, invalid, refused, storedDefinition } from './ground.js';

export interface ConnectorWish extends Omit<SaveAsk, 'shouldTest'>, Pick<ConnectorDefinition, 'origin'> {
  readonly kind: ConnectorKind;
}

type Input = Pick<ConnectorDefinition, 'filters' | 'streams' | 'sql' | 'rule'>;

const LEVELS_MAX = 65_535;
/** It leaves room for the numbers that resets and retries change. */
const DEFINITION_LENGTH_MAX = JSON_LENGTH_MAX - 100;

/** Creates or changes a connector in the draft. Its options and SQL are not inspected here. @throws BrokerError RMQ-1031, RMQ-1047. */
export async function defineConnector(ground: ConnectorGround, draft: Draft, wish: ConnectorWish): Promise<ConnectorPlan> {
  const { tenant, name, kind, origin } = wish;
  const nowMs = ground.clock.nowMs();
  const stored = draft.reader.get('connector', wish);
  if (stored === null) checkDeadLetterStream(ground, wish);
  else if (stored.type !== kind) throw refused(`a connector named "${name}" already exists, and is not a ${kind}`, 'Choose another name');
  const before = stored === null ? { ...EMPTY_DEFINITION, id: randomUUID(), isRestricted: false, fromMs: nowMs } : storedDefinition(stored);
  const types = (await connectorsOf(ground).types()).filter((type) => type.kind === kind);
  const definition: ConnectorDefinition = {
    ...before,
    ...defineTarget(draft, types, { ...before, origin }, wish),
    ...(kind === 'sink' ? { ...inputOf(before, wish), ...periodOf(before, wish, nowMs) } : {}),
    // A change by another admin does not lift the restriction, because parts of the tenant's definition remain.
    isRestricted: wish.isConfined || tenant !== DEFAULT_TENANT || (before.isRestricted && origin === 'command'),
    origin,
  };
  const qos0Fault = kind === 'sink' && definition.options.qos0 !== undefined ? faultOfFeature(ground.catalogue, 'sink-qos0') : null;
  if (qos0Fault !== null) throw refused(qos0Fault, 'Set the option qos0 when all nodes run version 0.12 or later');
  const isEnabled = wish.isPaused === undefined ? (stored?.isEnabled ?? true) : !wish.isPaused;
  const pausedByUpgrade = isEnabled ? undefined : definition.pausedByUpgrade;
  const settings = JSON.stringify({ ...definition, pausedByUpgrade, ...(kind === 'sink' && migrationMarkOf(stored)) });
  const record = { tenant, name, type: kind, settings, isEnabled };
  if (record.settings.length > DEFINITION_LENGTH_MAX) throw invalid(`it has more than ${DEFINITION_LENGTH_MAX} characters`);
  const plan = planOf(draft.reader, kind, record);
  if (plan.fault !== null) throw invalid(plan.fault);
  draft.put('connector', record);
  return plan;
}

/** The stream is deleted with the connector, so it must not be one that has other records. */
function checkDeadLetterStream({ catalogue }: ConnectorGround, wish: ConnectorWish): void {
  const { tenant } = wish;
  const name = deadLetterStreamOf(wish.name);
  if (catalogue.get('stream', { tenant, name }) === null || catalogue.get('connector', wish) !== null) return;
  throw refused(`the stream "${name}" already exists`, `Choose another name, or run: ${commandLine(tenant, ['stream', 'delete', name])}`);
}

function inputOf(before: Input, wish: ConnectorWish): Input {
  const isGiven = (wish.filters ?? wish.streams ?? wish.sql ?? wish.rule) !== undefined;
  const { filters = [], streams = [], sql = '', rule = '' } = isGiven ? wish : before;
  if ([filters.length + streams.length, sql.length, rule.length].filter((length) => length > 0).length !== 1)
    throw invalid('a sink needs exactly one of these: filters and streams, SQL, or the name of a rule');
  const filter = filters.find((one) => checkFilter(one, LEVELS_MAX) !== 'ok' || isRoutingName(one));
  if (filter !== undefined) throw invalid(`${JSON.stringify(filter)} is not a valid topic filter for a sink`);
  const stream = streams.find((one) => !isStreamName(one) || one === RETAINED);
  if (stream !== undefined) throw invalid(`${JSON.stringify(stream)} is not a stream that a sink can read`);
  return { filters, streams, sql, rule };
}
