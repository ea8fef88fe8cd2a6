import { pack, unpack } from 'msgpackr';
import { eachInSteps, type Steps } from '../../../base/steps.js';
import type { GroupId, GroupLog, Sequence } from '../../../journal/ports.js';
import type { Leads } from '../../core/leadership/ports.js';
import type { ShardLimits } from '../limits.js';
import { isShape, patternOf, shapesOf } from './filter-shapes.js';

/*
  What the sessions of a home want indexed, in a table of the home (since format 19). The value is msgpack.

    want    a filter or shape -> [id, [[group, sequence], ...], [[group, sequence, revision], ...]]

  The first list has the groups on disk that watch it, and their positions when they began. The second (format 22) has their siblings in
  memory that had records then, with the revision of the streams at that time.

  A sleeping session names its wants by their ids, so a start knows what to watch without reading the session.
*/

const TABLE = 'want';
const LOAD_STEP = 64;
const WILDCARD = /[+#]/;
/** Each message that fits a shape costs a look-up, so a shape needs more filters where those are cheap by themselves, or where it is wide. */
const EXACT_FACTOR = 16;
const LOOSE_FACTOR = 64;

/** Where a group in memory was when it began to watch a want. The position holds only until that group's leader ends. */
export type MemoryStart = readonly [group: GroupId, next: Sequence, revision: number];

type WantRow = readonly [id: number, since: readonly (readonly [GroupId, Sequence])[], sinceInMemory?: readonly MemoryStart[]];

const NO_STARTS: readonly MemoryStart[] = [];

/** A filter or shape that sessions of one home need. */
export class Want {
  readonly home: GroupLog;
  readonly name: string;
  readonly pattern: string;
  readonly id: number;
  /** Counts the subscriptions of sessions in memory, and the sleeping sessions. */
  users = 0;
  /** Counts how often its last user has gone, so that only the latest end unwatches it. */
  ends = 0;
  /** The groups on disk that have been asked to watch it. */
  readonly groups: GroupId[] = [];
  /** Where each of those groups was when it first answered. */
  readonly since: Map<GroupId, Sequence> = new Map();
  sinceInMemory: readonly MemoryStart[] = NO_STARTS;
  /** The groups that have committed its row, as far as this leader knows. */
  readonly confirmed: Set<GroupId> = new Set();

  constructor(home: GroupLog, name: string, id: number) {
    this.id = id;
    this.home = home;
    this.name = name;
    this.pattern = patternOf(name);
  }

  get isShape(): boolean {
    return isShape(this.name);
  }
}

interface HomeWants {
  readonly byName: Map<string, Want>;
  readonly byId: Map<number, Want>;
  idLast: number;
}

interface Host {
  readonly leadership: Pick<Leads, 'whenCommitted'>;
  readonly limits: Pick<ShardLimits, 'filterShapesFrom'>;
}

/** The wants of the homes that this shard leads. It decides whether a filter is watched by itself or by a shape. */
export class Wants {
  readonly #host: Host;
  readonly #homes = new Map<GroupId, HomeWants>();
  /** How many homes have a want of each name. */
  readonly #homeCounts = new Map<string, number>();
  /** How many of those names each shape would cover. */
  readonly #memberCounts = new Map<string, number>();

  constructor(host: Host) {
    this.#host = host;
  }

  of(home: GroupId): Iterable<Want> {
    return this.#of(home).byName.values();
  }

  named(home: GroupId, name: string): Want | undefined {
    return this.#of(home).byName.get(name);
  }

  withId(home: GroupId, id: number): Want | undefined {
    return this.#of(home).byId.get(id);
  }

  /** Finds the want that covers a filter, among those that `isMeant` accepts. */
  covering(home: GroupId, filter: string, isMeant: (want: Want) => boolean): Want | undefined {
    const find = (name: string | null): Want | undefined => {
      const want = name === null ? undefined : this.named(home, name);
      return want !== undefined && isMeant(want) ? want : undefined;
    };
    const own = find(filter);
    if (own !== undefined) return own;
    const { numbered, loose } = shapesOf(filter);
    return find(numbered) ?? find(loose);
  }

  /** Reads the rows of a home whose lead begins. */
  *load(home: GroupLog): Steps {
    yield* eachInSteps(home.table(TABLE).entries(), LOAD_STEP, ([name, value]) => {
      const [id, since, sinceInMemory = []] = unpack(value) as WantRow; // Only this class writes the table.
      const want = this.#open(home, name, id);
      if (sinceInMemory.length > 0) want.sinceInMemory = sinceInMemory;
      for (const [group, sequence] of since) {
        want.groups.push(group);
        want.since.set(group, sequence);
      }
    });
  }

  /** Returns the want that a new subscription belongs to. */
  forFilter(home: GroupLog, filter: string): Want {
    const known = this.covering(home.id, filter, () => true);
    if (known !== undefined) return known;
    const want = this.#open(home, this.#nameFor(filter), this.#of(home.id).idLast + 1);
    this.write(want);
    return want;
  }

  write(want: Want): void {
    const { home, name } = want;
    if (this.named(home.id, name) !== want) return;
    home.table(TABLE).put(name, pack([want.id, [...want.since], want.sinceInMemory] satisfies WantRow));
    // The groups would give later positions if they were asked again, so a lost row is written again.
    const again = (): void => this.write(want);
    this.#host.leadership.whenCommitted(home, () => {}, again);
  }

  /** If the deletion is lost, the next start finds that the want has no users. */
  delete({ home, name, id }: Want): void {
    const { byName, byId } = this.#of(home.id);
    byName.delete(name);
    byId.delete(id);
    home.table(TABLE).delete(name);
    this.#count(name, -1);
  }

  #nameFor(filter: string): string {
    if (this.#homeCounts.has(filter)) return filter;
    const { filterShapesFrom } = this.#host.limits;
    const isLearnt = (shape: string, factor: number): boolean =>
      this.#homeCounts.has(shape) || (this.#memberCounts.get(shape) ?? 0) >= filterShapesFrom * factor;
    const { numbered, loose } = shapesOf(filter);
    if (numbered !== null && isLearnt(numbered, WILDCARD.test(filter) ? 1 : EXACT_FACTOR)) return numbered;
    return loose !== null && isLearnt(loose, LOOSE_FACTOR) ? loose : filter;
  }

  #open(home: GroupLog, name: string, id: number): Want {
    const wants = this.#of(home.id);
    const want = new Want(home, name, id);
    wants.byName.set(name, want);
    wants.byId.set(id, want);
    wants.idLast = Math.max(wants.idLast, id);
    this.#count(name, 1);
    return want;
  }

  #count(name: string, sign: 1 | -1): void {
    const homes = addTo(this.#homeCounts, name, sign);
    if (homes !== (sign === 1 ? 1 : 0)) return;
    const { numbered, loose } = shapesOf(name);
    for (const shape of [numbered, loose]) if (shape !== null) addTo(this.#memberCounts, shape, sign);
  }

  #of(home: GroupId): HomeWants {
    let wants = this.#homes.get(home);
    if (wants === undefined) {
      wants = { byName: new Map(), byId: new Map(), idLast: 0 };
      this.#homes.set(home, wants);
    }
    return wants;
  }
}

/** @returns the new count. A count of 0 has no entry. */
function addTo(counts: Map<string, number>, name: string, amount: number): number {
  const count = (counts.get(name) ?? 0) + amount;
  if (count === 0) counts.delete(name);
  else counts.set(name, count);
  return count;
}
