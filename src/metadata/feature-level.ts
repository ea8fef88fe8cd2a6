import { hasAmqpRecords, isAmqpCommand } from './amqp-rules.js';
import type { Command } from './catalogue/commands.js';
import { RECORDS_MAX } from './catalogue/limits.js';
import { wasEverTiered } from './catalogue/stream-tier.js';
import { LEVEL_KEY, liveNodes } from './cluster-records.js';
import type { CatalogueReader } from './ports.js';

/*
  The feature level of a cluster says what its nodes may write and send. It rises when all nodes have registered a version that can do the
  next level, and it never falls. A node that is alone does not record one.

    0   nodes share the catalogue, and each is a separate broker
    1   nodes form one broker, with copies of its lanes
    2   streams may be tiered: lanes have manifests, and records that are only in the remote store
    3   AMQP: lanes have queues and exchanges, and shards ask each other about them; the catalogue has permissions, tags and vhosts
    4   RocketMQ: lanes have leases, held records and its consumer groups, and shards ask each other about them
    5   connectors: lanes have the positions of sinks and sources; the catalogue has secrets and the schema registry
    6   batches: retained messages travel in batches, in outboxes and in requests; log groups count the held bytes of each tenant
        encryption: the secrets of the catalogue may be encrypted
        share groups: lanes have their members, settings and record locks, and shards ask each other about them
        schemas: versions have the times of their registration and deletion, and may be longer
        members: brokers without state are retired, and voters are spread over zones
        scale-out: lanes split, the catalogue places them, and subscriptions go only where they are needed
        roles: users have roles, and access rules can name them
        sinks: an operator can skip a record, and client events pass through the home of their session
*/

/** The first version of each level from 1 on, as major and minor number. */
const FIRST_VERSIONS: readonly (readonly [major: number, minor: number])[] = [
  [0, 4],
  [0, 5],
  [0, 6],
  [0, 7],
  [0, 9],
  [0, 10],
];

export const LEVEL_ONE_BROKER = 1;
export const LEVEL_TIERING = 2;
export const LEVEL_AMQP = 3;
export const LEVEL_ROCKETMQ = 4;
export const LEVEL_CONNECTORS = 5;
/** From this level on, the catalogue's stream between nodes needs the cluster's token beside a certificate. */
export const LEVEL_PEER_TOKEN = 6;
/** From this level on, operators can inspect queues and move their messages, and a message may be larger than 16 MiB. */
export const LEVEL_QUEUE_ADMIN = 6;
export const LEVEL_BATCHES = 6;
export const LEVEL_ALL_FLIGHTS = 6;
export const LEVEL_ENCRYPTION = 6;
export const LEVEL_SHARE_GROUPS = 6;
export const LEVEL_SCHEMA_TIMES = 6;
export const LEVEL_SCALE_OUT = 6;
const LEVEL_ROLES = 6;
export const LEVEL_SINK_SKIP = 6;
export const LEVEL_EVENT_ORDER = 6;
/** The highest level that this build can do. */
export const LEVEL_MAX: number = FIRST_VERSIONS.length;

/** The highest level that a version can do, as far as this build knows levels. */
export function levelOfVersion(version: string): number {
  const [major, minor] = version.split('.').map(Number);
  return FIRST_VERSIONS.filter((first) => major > first[0] || (major === first[0] && minor >= first[1])).length;
}

export function levelOf(reader: CatalogueReader): number {
  const level = Number(reader.get('setting', LEVEL_KEY)?.value);
  return Number.isInteger(level) ? level : 0;
}

/** Whether no node can meet a level's requests and rows without knowing them. A node that is alone keeps those out that would join its broker: `faultOfVersion`. */
export function allowsLevel(reader: CatalogueReader, level: number): boolean {
  return levelOf(reader) >= level || liveNodes(reader).length < 2;
}

/** The command that raises the level. Null if it cannot rise now. */
export function raiseOfLevel(reader: CatalogueReader): Command | null {
  const nodes = liveNodes(reader);
  if (nodes.length < 2) return null;
  const level = Math.min(...nodes.map(({ version }) => levelOfVersion(version)));
  if (level <= levelOf(reader)) return null;
  return { kind: 'put-setting', value: { ...LEVEL_KEY, value: String(level) }, expected: reader.get('setting', LEVEL_KEY)?.revision ?? 0 };
}

/** Why a node of this version cannot be in the cluster, in words. Null if it can. */
export function faultOfVersion(reader: CatalogueReader, version: string): string | null {
  const known = levelOfVersion(version);
  // A node that is alone may have tiered streams without a recorded level.
  const lacksTiering = known < LEVEL_TIERING && reader.list('stream', { limit: RECORDS_MAX.stream }).some(wasEverTiered);
  // It may have queues and leases too, of which the catalogue knows nothing. A node of level 0 never meets them, because it stays a separate broker.
  const nodes = liveNodes(reader);
  const levelAlone = known >= LEVEL_ONE_BROKER && nodes.length === 1 ? levelOfVersion(nodes[0].version) : 0;
  const lacksAmqp = known < LEVEL_AMQP && hasAmqpRecords(reader);
  const needed = Math.max(
    levelOf(reader),
    lacksTiering ? LEVEL_TIERING : 0,
    lacksAmqp ? LEVEL_AMQP : 0,
    reader.count('secret') > 0 ? LEVEL_CONNECTORS : 0,
    reader.count('schema-registration') + reader.count('schema-config') > 0 ? LEVEL_CONNECTORS : 0,
    known < LEVEL_ROLES && hasRoles(reader) ? LEVEL_ROLES : 0,
    levelAlone >= LEVEL_AMQP ? levelAlone : 0,
  );
  if (known >= needed) return null;
  return `the cluster is at feature level ${needed}, and version ${version} supports only level ${known}; upgrade the node`;
}

function hasRoles(reader: CatalogueReader): boolean {
  return (
    reader.list('acl-rule', { limit: RECORDS_MAX['acl-rule'] }).some(({ principal }) => principal.kind === 'role') ||
    reader.list('user', { limit: RECORDS_MAX.user }).some(({ roles }) => roles !== undefined)
  );
}

/** Why a command cannot be proposed yet. Null if every node can apply it. If the level is not recorded yet, the versions decide. */
export function faultOfCommandLevel(reader: CatalogueReader, command: Command): string | null {
  const level = levelOfCommand(command);
  return level === 0 ? null : faultOfLevel(reader, level);
}

function levelOfCommand(command: Command): number {
  if (command.kind === 'put-user' && command.value.roles !== undefined) return LEVEL_ROLES;
  if (command.kind === 'put-acl-rule' && command.value.principal.kind === 'role') return LEVEL_ROLES;
  if (command.kind === 'put-secret' || command.kind === 'delete-secret') return LEVEL_CONNECTORS;
  if ((command.kind === 'register-schema' || command.kind === 'retire-schemas') && command.atMs !== 0) return LEVEL_SCHEMA_TIMES;
  if (['register-schema', 'retire-schemas', 'configure-schemas'].includes(command.kind)) return LEVEL_CONNECTORS;
  return isAmqpCommand(command) ? LEVEL_AMQP : 0;
}

/** Names the nodes that are too old for a change of this level. Null if there are none. */
export function faultOfLevel(reader: CatalogueReader, level: number): string | null {
  if (levelOf(reader) >= level) return null;
  const nodes = liveNodes(reader);
  const old = nodes.filter(({ version }) => levelOfVersion(version) < level).map(({ name }) => name);
  if (nodes.length < 2 || old.length === 0) return null;
  return `this change needs feature level ${level}; upgrade these nodes first: ${old.join(', ')}`;
}
