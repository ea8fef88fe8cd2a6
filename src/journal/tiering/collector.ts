import { ObjectError, type ObjectListing, type RemoteStorage } from '../../storage/objects/ports.js';
import type { Group } from '../log/group.js';
import { integersOf, MANIFEST_TABLE } from '../remote/manifest.js';
import { folderOf } from './object-names.js';
import type { Collected } from './ports.js';
import type { TieringTools } from './tools.js';

/*
  An object is deleted only by a committed row of `remote-expired`. Retention writes such rows, and so does the search for orphans: it lists
  the group's folder first, and compares with the manifest afterwards. A deposed leader may take the objects of its successor for orphans,
  but it cannot commit the rows.
*/

/** Orphans are searched this often within their grace period. */
const SEARCHES_PER_GRACE = 4;
/** The pause after the store has refused a deletion or a list. */
const RETRY_MS = 10_000;
/** One search notes at most this many orphans of a group. The next one finds the others. */
const ORPHANS_MAX = 10_000;
/** An operator's collection waits this many ticks for its rows to be committed. */
const COMMIT_TICKS_MAX = 100;

type Tally = { -readonly [Name in keyof Collected]: number };

/** Deletes the objects whose records have expired, and those that never got into a manifest. */
export class Collector {
  deletedObjects = 0;
  /** Whether the newest checkpoint in the store no longer needs an expired object. */
  isReleased: (group: Group, name: string) => boolean = () => true;
  readonly #tools: TieringTools;
  readonly #remote: RemoteStorage;
  readonly #uploading: ReadonlySet<string>;
  /** Collections run one after another. */
  #last: Promise<unknown> = Promise.resolve();
  #isRunning = false;
  #notBeforeMs = 0;
  #searchedMs: number;

  /** @param uploading the names of the objects that this journal is uploading. */
  constructor(tools: TieringTools, remote: RemoteStorage, uploading: ReadonlySet<string>) {
    this.#tools = tools;
    this.#remote = remote;
    this.#uploading = uploading;
    this.#searchedMs = tools.clock.monotonicMs();
  }

  /** Once a second. */
  round(): void {
    const { clock, limits } = this.#tools;
    const nowMs = clock.monotonicMs();
    if (this.#isRunning || nowMs < this.#notBeforeMs) return;
    const searches = nowMs - this.#searchedMs >= limits().orphanGraceMs / SEARCHES_PER_GRACE;
    if (!searches && this.#groups.every((group) => group.table(MANIFEST_TABLE.expired).size === 0)) return;
    this.#isRunning = true;
    void this.collect(false, searches)
      .catch((error: unknown) => {
        if (!(error instanceof ObjectError)) throw error;
        this.#notBeforeMs = clock.monotonicMs() + RETRY_MS;
      })
      .finally(() => {
        this.#isRunning = false;
      });
  }

  /** @param searches whether it lists the store for orphans. It rejects with an ObjectError. */
  collect(isDryRun: boolean, searches: boolean): Promise<Collected> {
    const collected = this.#last.then(() => this.#collect(isDryRun, searches));
    this.#last = collected.catch(() => {});
    return collected;
  }

  get #groups(): Group[] {
    return this.#tools.lanes.flatMap(({ groups }) => groups);
  }

  async #collect(isDryRun: boolean, searches: boolean): Promise<Collected> {
    const { lanes, clock, isClosed } = this.#tools;
    const tally: Tally = { expired: 0, orphans: 0, bytes: 0, waiting: 0 };
    for (const { groups, store, pins } of lanes) {
      // A segment that was set aside may have had rows of the manifest.
      const mayHaveLostRows = !isClosed() && store.list().some(({ isQuarantined }) => isQuarantined);
      for (const group of groups) {
        const orphans = searches && !mayHaveLostRows ? await this.#findOrphans(group, tally) : [];
        if (isClosed()) return tally;
        if (!isDryRun) for (const orphan of orphans) group.manifest.expire(orphan, 0);
        else for (const { bytes } of orphans) count(tally, 'orphans', bytes);
        if (pins.areObjectsPinned) tally.waiting += group.table(MANIFEST_TABLE.expired).size;
        else await this.#deleteExpired(group, isDryRun, tally);
      }
    }
    if (searches && !isDryRun) this.#searchedMs = clock.monotonicMs();
    return tally;
  }

  async #findOrphans(group: Group, tally: Tally): Promise<ObjectListing[]> {
    const { clock, limits, isClosed } = this.#tools;
    const folder = folderOf(group);
    const isUnknown = ({ name }: ObjectListing): boolean =>
      !group.manifest.objects.has(name) && !this.#uploading.has(name) && group.table(MANIFEST_TABLE.expired).get(name) === undefined;
    const orphans: ObjectListing[] = [];
    for (let next: string | null = null; folder !== null && !isClosed() && orphans.length < ORPHANS_MAX;) {
      const page = await this.#remote.list(folder, next);
      for (const object of page.objects.filter(isUnknown)) {
        if (clock.nowMs() - object.modifiedMs >= limits().orphanGraceMs) orphans.push(object);
        else tally.waiting += 1;
      }
      next = page.next;
      if (next === null) break;
    }
    return orphans;
  }

  async #deleteExpired(group: Group, isDryRun: boolean, tally: Tally): Promise<void> {
    const { clock, limits, isClosed } = this.#tools;
    const table = group.table(MANIFEST_TABLE.expired);
    const rows = Array.from(table.entries(), ([name, row]) => [name, ...integersOf(row)] as [string, number, number]);
    for (const [name, sinceMs, bytes] of rows) {
      const isNeeded = clock.nowMs() - sinceMs < limits().deleteGraceMs || (sinceMs > 0 && !this.isReleased(group, name));
      if (isNeeded || !(isDryRun || (await this.#isCommitted(group, name)))) {
        tally.waiting += 1;
        continue;
      }
      if (!isDryRun) {
        await this.#remote.remove(name);
        if (isClosed()) return;
        table.delete(name);
        this.deletedObjects += 1;
      }
      count(tally, sinceMs === 0 ? 'orphans' : 'expired', bytes);
    }
  }

  async #isCommitted(group: Group, name: string): Promise<boolean> {
    const { journal, isClosed } = this.#tools;
    for (let ticks = 0; ticks < COMMIT_TICKS_MAX && !isClosed(); ticks += 1) {
      if (group.isSaved(MANIFEST_TABLE.expired, name)) return true;
      await new Promise<void>((resolve) => journal.whenReadable(resolve));
    }
    return false;
  }
}

function count(tally: Tally, kind: 'expired' | 'orphans', bytes: number): void {
  tally[kind] += 1;
  tally.bytes += bytes;
}
