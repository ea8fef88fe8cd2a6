import type { Command, Expected } from './catalogue/commands.js';
import { JOURNAL_GROUPS_MAX, RECORDS_MAX, REPLICAS_MAX } from './catalogue/limits.js';
import type { ResourceKey, ResourceRecord, Revised } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/*
  What the catalogue says about nodes that form one broker. The records are JSON in the kind `setting`, under reserved keys that only nodes
  may write. Every version can apply and store such a record, so a new key needs no feature.

    of the cluster    formation.level      see base/features.ts
                      formation.union      the nodes are one broker
                      formation.placement  where the lanes are; see runtime/cluster/formation/placement-record.ts
                      formation.bridges    the node ids that bridges keep in their client identifiers
                      formation.session.*  the dashboard's sessions; see runtime/operations/operators/session-table.ts
                      formation.store-claims  the claims to the remote store; see runtime/serving/storage/claim-record.ts
                      formation.encryption-key  see encryption/generated-key.ts
    of a node         formation.profile    what the node says of itself
                      formation.drained    it is leaving, and no lane has a copy on it any more
                      formation.keys       the ids of the encryption keys in its settings
                      formation.zone       the zone of a node with only the role meta, which has no profile
                      formation.stopped    a broker without state has stopped, and gives up its lease

  A union and a profile name their cluster. They are void after `cluster begin-anew`, which gives the cluster another id.
*/

const PREFIX = 'formation.';
export const SESSION_PREFIX: string = `${PREFIX}session.`;
export const LEVEL_KEY: ResourceKey<'setting'> = { scope: 0, key: `${PREFIX}level` };
export const PLACEMENT_KEY: ResourceKey<'setting'> = { scope: 0, key: `${PREFIX}placement` };
export const STORE_CLAIMS_KEY: ResourceKey<'setting'> = { scope: 0, key: `${PREFIX}store-claims` };
const UNION_KEY = { scope: 0, key: `${PREFIX}union` };
const BRIDGES_KEY = { scope: 0, key: `${PREFIX}bridges` };
const profileKey = (scope: number): ResourceKey<'setting'> => ({ scope, key: `${PREFIX}profile` });
const drainedKey = (scope: number): ResourceKey<'setting'> => ({ scope, key: `${PREFIX}drained` });
const keyIdsKey = (scope: number): ResourceKey<'setting'> => ({ scope, key: `${PREFIX}keys` });
const zoneKey = (scope: number): ResourceKey<'setting'> => ({ scope, key: `${PREFIX}zone` });
const stoppedKey = (scope: number): ResourceKey<'setting'> => ({ scope, key: `${PREFIX}stopped` });

/** The numbers that are set when nodes become one broker. Only that of the log groups never changes. */
export interface Layout {
  readonly groups: number;
  readonly lanes: number;
  readonly replicas: number;
}

export interface Union extends Layout {
  /** The number of lanes before the first split; absent until then. */
  readonly firstLanes?: number;
  /** Set while the lanes split one after another to reach `lanes`. */
  readonly split?: { readonly from: number; readonly begun: number } | undefined;
  /** The node whose journal became that of the cluster. */
  readonly founder: number;
  /** `founding` until the founder has prepared its lanes. No other node is a member before that. */
  readonly state: 'founding' | 'founded';
}

export interface Profile {
  /** Empty until the node has opened its port. */
  readonly linkAddress: string;
  readonly zone: string;
  /** The number of its shard threads. A profile that was stored before format 15 lacks it. */
  readonly threads?: number | undefined;
  /** The names of the bridges in its settings. A profile that was stored before format 20 lacks them. */
  readonly bridges?: readonly string[] | undefined;
  /** The layout that the node would found, if it has a journal of its own as a separate broker. Null if it has none. */
  readonly ownJournal: Layout | null;
}

export function isReservedSetting({ key }: ResourceKey<'setting'>): boolean {
  return key.startsWith(PREFIX);
}

/** The nodes that have not been removed, by id. */
export function liveNodes(reader: CatalogueReader): ResourceRecord<'node'>[] {
  return reader.list('node', { limit: RECORDS_MAX.node }).filter(({ state }) => state !== 'removed');
}

/** Those of them that have the role `broker` or `journal`. */
export function dataNodes(reader: CatalogueReader): ResourceRecord<'node'>[] {
  return liveNodes(reader).filter(({ roles }) => roles.includes('broker') || roles.includes('journal'));
}

/** Null if the nodes are not one broker, or the founder was removed before it had finished. */
export function unionOf(reader: CatalogueReader): (Union & Revised) | null {
  const fields = fieldsOf(reader, UNION_KEY);
  const layout = layoutOf(fields);
  const { cluster, founder, state, revision } = fields;
  if (layout === null || cluster !== clusterIdOf(reader) || typeof founder !== 'number' || typeof revision !== 'number') return null;
  const split = isCount(fields.firstLanes, layout.lanes) ? { firstLanes: fields.firstLanes } : {};
  const { from, begun } = objectOf(fields.split);
  const progress = isCount(from, layout.lanes) && isCount(begun, from) ? { split: { from, begun } } : {};
  if (state === 'founded') return { ...layout, ...split, ...progress, founder, state, revision };
  return reader.get('node', { id: founder })?.state === 'removed' ? null : { ...layout, founder, state: 'founding', revision };
}

/** The command is refused if another node has written the record meanwhile. */
export function putUnion(reader: CatalogueReader, { groups, lanes, firstLanes, split, replicas, founder, state }: Union): Command {
  const expected = reader.get('setting', UNION_KEY)?.revision ?? 0;
  return put(UNION_KEY, { cluster: clusterIdOf(reader), state, founder, groups, lanes, firstLanes, split, replicas }, expected);
}

/** Null until the node has published one in this cluster. */
export function profileOf(reader: CatalogueReader, node: number): Profile | null {
  const { cluster, linkAddress, zone, threads, bridges, ownJournal } = fieldsOf(reader, profileKey(node));
  if (cluster !== clusterIdOf(reader) || typeof linkAddress !== 'string' || typeof zone !== 'string') return null;
  return {
    linkAddress,
    zone,
    threads: typeof threads === 'number' ? threads : undefined,
    bridges: Array.isArray(bridges) ? bridges.map(String) : undefined,
    ownJournal: layoutOf(objectOf(ownJournal)),
  };
}

export function putProfile(reader: CatalogueReader, node: number, profile: Profile): Command {
  return put(profileKey(node), { cluster: clusterIdOf(reader), ...profile }, null);
}

/** Returns the `node.id` under which each bridge ran before its node became part of the cluster, by the name of the bridge. */
export function bridgeOwnersOf(reader: CatalogueReader): Map<string, string> {
  return new Map(Object.entries(objectOf(fieldsOf(reader, BRIDGES_KEY).owners)).map(([name, owner]) => [name, String(owner)]));
}

/** The command is refused if another node has written the record meanwhile. */
export function putBridgeOwners(reader: CatalogueReader, owners: ReadonlyMap<string, string>): Command {
  return put(BRIDGES_KEY, { owners: Object.fromEntries(owners) }, reader.get('setting', BRIDGES_KEY)?.revision ?? 0);
}

/** Whether a leaving node may not be removed yet, because lanes may have copies on it. */
export function isDraining(reader: CatalogueReader, node: ResourceRecord<'node'>): boolean {
  if (node.state !== 'leaving' || !node.roles.includes('journal') || unionOf(reader)?.state !== 'founded') return false;
  return fieldsOf(reader, drainedKey(node.id)).nodeRevision !== node.revision;
}

/** The record counts only for this revision of the node, so it is void if the departure is cancelled. */
export function putDrained({ id, revision }: ResourceRecord<'node'>): Command {
  return put(drainedKey(id), { nodeRevision: revision }, null);
}

/** Returns the empty text if the node has not named a zone. */
export function zoneOf(reader: CatalogueReader, node: number): string {
  const hasProfile = reader.get('node', { id: node })?.roles.some((role) => role !== 'meta');
  const { zone } = fieldsOf(reader, hasProfile ? profileKey(node) : zoneKey(node));
  return typeof zone === 'string' ? zone : '';
}

export function putZone(node: number, zone: string): Command {
  return put(zoneKey(node), { zone }, null);
}

export function hasStopped(reader: CatalogueReader, node: number): boolean {
  return reader.get('setting', stoppedKey(node)) !== null;
}

export function putStopped(node: number): Command {
  return put(stoppedKey(node), {}, null);
}

/** Returns null if the node has not announced its encryption keys. */
export function keyIdsOf(reader: CatalogueReader, node: number): string[] | null {
  const { ids } = fieldsOf(reader, keyIdsKey(node));
  return Array.isArray(ids) ? ids.map(String) : null;
}

export function putKeyIds(node: number, ids: readonly string[]): Command {
  return put(keyIdsKey(node), { ids }, null);
}

function put(key: ResourceKey<'setting'>, fields: object, expected: Expected): Command {
  return { kind: 'put-setting', value: { ...key, value: JSON.stringify(fields) }, expected };
}

function clusterIdOf(reader: CatalogueReader): string {
  return reader.get('cluster', {})?.id ?? '';
}

/** The catalogue accepts only valid JSON as the value of a setting. */
function fieldsOf(reader: CatalogueReader, key: ResourceKey<'setting'>): Readonly<Record<string, unknown>> {
  const record = reader.get('setting', key);
  return record === null ? {} : { ...objectOf(JSON.parse(record.value)), revision: record.revision };
}

function objectOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? { ...value } : {};
}

function layoutOf({ groups, lanes, replicas }: Readonly<Record<string, unknown>>): Layout | null {
  return isCount(groups, JOURNAL_GROUPS_MAX) && isCount(lanes, groups) && isCount(replicas, REPLICAS_MAX)
    ? { groups, lanes, replicas }
    : null;
}

function isCount(value: unknown, max: number): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= max;
}
