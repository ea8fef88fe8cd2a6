import { BrokerError } from '../../../../base/errors.js';
import type { ConnectorDefinition, ConnectorKind, ConnectorName, NodeConnectors } from '../../../../connectors/control/ports.js';
import { DEAD_LETTERS_PREFIX } from '../../../../connectors/delivery/dead-letters.js';
import { RECORDS_MAX } from '../../../../metadata/catalogue/limits.js';
import type { ConnectorValue, ResourceKind, ResourceRecord } from '../../../../metadata/catalogue/resources.js';
import type { CatalogueReader } from '../../../../metadata/ports.js';
import { definitionOf } from '../../../serving/connectors/plans.js';
import type { AskedNode } from '../answers/answerer.js';
import { noShards } from '../shard-poll.js';

/* The look-ups and refusals that commands and settings share when they change connectors, rules and secrets. */

export interface ConnectorGround extends Pick<AskedNode, 'catalogue' | 'clock' | 'changeCatalogue' | 'connectors'> {
  readonly streams: Pick<AskedNode['streams'], 'create'>;
}

/** @throws BrokerError RMQ-1024 on a node that has only the role meta. */
export function connectorsOf({ connectors }: ConnectorGround): NodeConnectors {
  if (connectors === null) throw noShards();
  return connectors;
}

/** @param tenant empty for all tenants. */
export function recordsOf<K extends ResourceKind>(reader: CatalogueReader, kind: K, tenant: string): ResourceRecord<K>[] {
  return reader.list(kind, { limit: RECORDS_MAX[kind], ...(tenant === '' ? {} : { tenant }) });
}

/** @throws BrokerError RMQ-1023. */
export function findConnector(reader: CatalogueReader, kind: ConnectorKind, key: ConnectorName): ResourceRecord<'connector'> {
  const record = reader.get('connector', key);
  if (record?.type !== kind) throw notFound(kind, key.name);
  return record;
}

/** @throws BrokerError RMQ-1047 if the record is unreadable. */
export function storedDefinition(record: ConnectorValue): ConnectorDefinition {
  const definition = definitionOf(record);
  if (typeof definition === 'string') throw invalid(`${record.type} "${record.name}": ${definition}`);
  return definition;
}

/** Keeps the stored fields that a definition lacks, such as the marks of migrations. @throws BrokerError RMQ-1047 if the record is unreadable. */
export function withDefinition(record: ConnectorValue, change: Partial<ConnectorDefinition>): ConnectorValue {
  return { ...record, settings: JSON.stringify({ ...JSON.parse(record.settings), ...storedDefinition(record), ...change }) };
}

/** Pauses or resumes a connector. That replaces the pause of a restore. The notice of an upgrade stays until the connector is resumed. */
export function withEnabled(record: ConnectorValue, isEnabled: boolean): ConnectorValue {
  const definition = definitionOf(record);
  if (typeof definition === 'string') return { ...record, isEnabled };
  const pausedByUpgrade = isEnabled ? undefined : definition.pausedByUpgrade;
  const isMarked = definition.isPausedByRestore === true || pausedByUpgrade !== definition.pausedByUpgrade;
  return { ...(isMarked ? withDefinition(record, { isPausedByRestore: undefined, pausedByUpgrade }) : record), isEnabled };
}

/** @throws BrokerError RMQ-1023. */
export function checkTenant(reader: CatalogueReader, name: string): void {
  if (reader.get('tenant', { name }) === null) throw notFound('tenant', name);
}

export function deadLetterStreamOf(name: string): string {
  return DEAD_LETTERS_PREFIX + name;
}

export function notFound(noun: string, name: string): BrokerError {
  return new BrokerError('RMQ-1023', `(${noun} "${name}")`, { cure: `\`robust-ctl ${noun} list\` shows what exists` });
}

export function invalid(why: string, cure?: string): BrokerError {
  return new BrokerError('RMQ-1047', `(${why})`, cure === undefined ? {} : { cure });
}

export function refused(why: string, cure: string): BrokerError {
  return new BrokerError('RMQ-1031', `(${why})`, { cure });
}

export function ownedBySettings(noun: string, name: string): BrokerError {
  return refused(`the ${noun} "${name}" is defined in the settings file`, 'Change it there, and run `robust-server reload`');
}
