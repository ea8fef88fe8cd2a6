import { FEATURES, type Feature, LEVEL_MAX, levelHas, levelOfVersion, needsCluster } from '../base/features.js';
import { hasBlocks } from '../base/stream-ids.js';
import { hasAmqpRecords, isAmqpCommand } from './amqp-rules.js';
import type { Command } from './catalogue/commands.js';
import { RECORDS_MAX } from './catalogue/limits.js';
import { priorityOf } from './catalogue/stream-priority.js';
import { wasEverTiered } from './catalogue/stream-tier.js';
import { LEVEL_KEY, liveNodes } from './cluster-records.js';
import type { CatalogueReader } from './ports.js';

/* The feature level as the catalogue has it. base/features.ts has the table of levels and features. */

export function levelOf(reader: CatalogueReader): number {
  const level = Number(reader.get('setting', LEVEL_KEY)?.value);
  return Number.isInteger(level) ? level : 0;
}

/**
 * The level whose features may be used, unless they need a cluster. A node that is alone may use all of them, because `faultOfVersion` keeps
 * older nodes from joining its broker.
 */
export function usableLevel(reader: CatalogueReader): number {
  const level = levelOf(reader);
  return level >= LEVEL_MAX || liveNodes(reader).length < 2 ? LEVEL_MAX : level;
}

/** Whether no node can meet the feature's requests and rows without knowing them. */
export function hasFeature(reader: CatalogueReader, feature: Feature): boolean {
  return levelHas(needsCluster(feature) ? levelOf(reader) : usableLevel(reader), feature);
}

/** The highest level that the versions of all nodes support. The recorded level follows it a moment later. */
export function versionLevel(reader: CatalogueReader): number {
  return Math.min(LEVEL_MAX, ...liveNodes(reader).map(({ version }) => levelOfVersion(version)));
}

/** The command that raises the level. Null if it cannot rise now. */
export function raiseOfLevel(reader: CatalogueReader): Command | null {
  if (liveNodes(reader).length < 2) return null;
  const level = versionLevel(reader);
  if (level <= levelOf(reader)) return null;
  return { kind: 'put-setting', value: { ...LEVEL_KEY, value: String(level) }, expected: reader.get('setting', LEVEL_KEY)?.revision ?? 0 };
}

/** Why a node of this version cannot be in the cluster, in words. Null if it can. */
export function faultOfVersion(reader: CatalogueReader, version: string): string | null {
  const known = levelOfVersion(version);
  // A node that is alone may have tiered streams without a recorded level.
  const lacksTiering = !levelHas(known, 'tiering') && reader.list('stream', { limit: RECORDS_MAX.stream }).some(wasEverTiered);
  // It may have queues and leases too, of which the catalogue knows nothing. A node of level 0 never meets them, because it stays a separate broker.
  const nodes = liveNodes(reader);
  const levelAlone = levelHas(known, 'one-broker') && nodes.length === 1 ? levelOfVersion(nodes[0].version) : 0;
  const lacksAmqp = !levelHas(known, 'amqp') && hasAmqpRecords(reader);
  const needed = Math.max(
    levelOf(reader),
    lacksTiering ? FEATURES.tiering.level : 0,
    lacksAmqp ? FEATURES.amqp.level : 0,
    reader.count('secret') > 0 ? FEATURES.connectors.level : 0,
    reader.count('schema-registration') + reader.count('schema-config') > 0 ? FEATURES.connectors.level : 0,
    !levelHas(known, 'roles') && hasRoles(reader) ? FEATURES.roles.level : 0,
    !levelHas(known, 'partition-blocks') && hasHadBlocks(reader) ? FEATURES['partition-blocks'].level : 0,
    !levelHas(known, 'old-passwords') && reader.access.hasOldPasswords ? FEATURES['old-passwords'].level : 0,
    !levelHas(known, 'stream-priority') && hasPriorities(reader) ? FEATURES['stream-priority'].level : 0,
    levelHas(levelAlone, 'amqp') ? levelAlone : 0,
  );
  if (known >= needed) return null;
  return `the cluster is at feature level ${needed}, and version ${version} supports only level ${known}; upgrade the node`;
}

function hasHadBlocks(reader: CatalogueReader): boolean {
  return reader.deletedStreams.some(hasBlocks) || reader.list('stream', { limit: RECORDS_MAX.stream }).some(({ id }) => hasBlocks(id));
}

function hasPriorities(reader: CatalogueReader): boolean {
  return reader.list('stream', { limit: RECORDS_MAX.stream }).some((stream) => priorityOf(stream) !== 0);
}

function hasRoles(reader: CatalogueReader): boolean {
  return (
    reader.list('acl-rule', { limit: RECORDS_MAX['acl-rule'] }).some(({ principal }) => principal.kind === 'role') ||
    reader.list('user', { limit: RECORDS_MAX.user }).some(({ roles }) => roles !== undefined)
  );
}

/** Why a command cannot be proposed yet. Null if every node can apply it. If the level is not recorded yet, the versions decide. */
export function faultOfCommandLevel(reader: CatalogueReader, command: Command): string | null {
  const feature = featureOfCommand(command);
  return feature === null ? null : faultOfFeature(reader, feature);
}

function featureOfCommand(command: Command): Feature | null {
  if ((command.kind === 'create-stream' || command.kind === 'change-stream') && priorityOf(command.stream) !== 0) return 'stream-priority';
  if (command.kind === 'create-stream' && command.hasBlocks !== undefined) return 'partition-blocks';
  if (command.kind === 'put-api-token' && command.value.compatibility !== undefined) return 'compatibility';
  if (command.kind === 'put-user' && command.value.oldPassword !== undefined) return 'old-passwords';
  if (command.kind === 'put-user' && command.value.roles !== undefined) return 'roles';
  if (command.kind === 'put-acl-rule' && command.value.principal.kind === 'role') return 'roles';
  if (command.kind === 'put-secret' || command.kind === 'delete-secret') return 'connectors';
  if ((command.kind === 'register-schema' || command.kind === 'retire-schemas') && command.atMs !== 0) return 'schema-times';
  if (['register-schema', 'retire-schemas', 'configure-schemas'].includes(command.kind)) return 'connectors';
  return isAmqpCommand(command) ? 'amqp' : null;
}

/** Names the nodes that are too old for a change that needs this feature. Null if there are none. */
export function faultOfFeature(reader: CatalogueReader, feature: Feature): string | null {
  const { level } = FEATURES[feature];
  if (levelOf(reader) >= level) return null;
  const nodes = liveNodes(reader);
  const old = nodes.filter(({ version }) => levelOfVersion(version) < level).map(({ name }) => name);
  if (nodes.length < 2 || old.length === 0) return null;
  return `this change needs feature level ${level}; upgrade these nodes first: ${old.join(', ')}`;
}
