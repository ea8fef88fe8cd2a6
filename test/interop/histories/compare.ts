/* Finds the fields in which two answers differ. */

export interface Difference {
  /** The API, or the name of a step of several requests. */
  readonly api: string;
  readonly version: number;
  readonly request: unknown;
  /** Names of fields, without positions in lists: `topics.partitions.errorCode`. */
  readonly path: string;
  readonly ours: unknown;
  readonly theirs: unknown;
  /** The structure of our answer that holds the field, and that of Apache Kafka's. */
  readonly within: readonly [ours: Structure, theirs: Structure];
}

export type Structure = Readonly<Record<string, unknown>>;
type Found = Pick<Difference, 'path' | 'ours' | 'theirs' | 'within'>;

/** Sentences for people, and what identifies the installation. */
const UNCOMPARED: ReadonlySet<string> = new Set(['errorMessage', 'batchIndexErrorMessage', 'documentation', 'clusterId', 'port']);
/** The protocol gives the order of these lists a meaning. All other lists are sorted before they are compared. */
const ORDERED: ReadonlySet<string> = new Set(['records', 'contents', 'synonyms']);
/** Fields that identify an element of a list. */
const KEYS = [
  'name',
  'topic',
  'resourceName',
  'groupId',
  'transactionalId',
  'key',
  'memberId',
  'topicId',
  'partitionIndex',
  'partition',
  'index',
  'producerId',
  'firstOffset',
  'errorCode',
];

export function isStructure(value: unknown): value is Structure {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function sorted(list: readonly unknown[]): unknown[] {
  const keyOf = (item: unknown): string => JSON.stringify(isStructure(item) ? KEYS.map((key) => item[key]) : item);
  return [...list].sort((a, b) => keyOf(a).localeCompare(keyOf(b)));
}

export function compare(ours: unknown, theirs: unknown, path = '', within: Found['within'] = [{}, {}]): Found[] {
  if (Array.isArray(ours) && Array.isArray(theirs) && ours.length === theirs.length) {
    const isOrdered = ORDERED.has(path.slice(path.lastIndexOf('.') + 1));
    const [a, b] = isOrdered ? [ours, theirs] : [sorted(ours), sorted(theirs)];
    return a.flatMap((item, at) => compare(item, b[at], path, within));
  }
  if (!isStructure(ours) || !isStructure(theirs)) return ours === theirs ? [] : [{ path, ours, theirs, within }];
  // Beside an error, clients read only what the error is about. The other fields hold whatever a broker leaves in them.
  let names = Object.keys({ ...ours, ...theirs });
  if (ours.errorCode !== theirs.errorCode) names = ['errorCode'];
  else if (ours.errorCode !== undefined && ours.errorCode !== 0) names = KEYS.filter((key) => key !== 'producerId');
  return names
    .filter((name) => !UNCOMPARED.has(name))
    .flatMap((name) => compare(ours[name], theirs[name], path === '' ? name : `${path}.${name}`, [ours, theirs]));
}
