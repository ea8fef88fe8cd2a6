import { lengthOf } from '../../base/byte-pieces.js';
import { ObjectError, type RemoteStorage } from '../../storage/objects/ports.js';
import type { Group } from '../log/group.js';
import type { Lane } from '../log/lane.js';
import { MANIFEST_TABLE } from '../remote/manifest.js';
import type { TieringTools } from '../tiering/tools.js';
import { captureGroup } from './capture.js';
import { type CheckpointName, checksumOf, deleteOlder, listCheckpoints, newCheckpointName, sealCheckpoint } from './checkpoint-object.js';
import { CheckpointPace } from './checkpoint-pace.js';
import { HISTORY_ROW, type HistoryRow, newHistory, readHistoryRow, writeHistoryRow } from './history-row.js';
import type { CheckpointStatus, CheckpointTarget } from './ports.js';

/** A checkpoint waits this long for the commit of its content. */
const COMMIT_MS_MAX = 30_000;

/** The state of one group's checkpoints, as far as this leader has seen it. */
interface Written {
  /** Length and checksum of the newest body in the store. Null before this leader has stored one, and after a failure. */
  digest: string | null;
  /** The group's checkpoints, the highest number first. Null if the store must be listed. */
  known: CheckpointName[] | null;
  /** Expired objects that the newest checkpoint does not name. */
  released: ReadonlySet<string>;
}

/** Writes the checkpoints of the log groups that one journal leads. See README.md. */
export class GroupCheckpoints {
  readonly #tools: TieringTools;
  readonly #remote: RemoteStorage;
  readonly #pace: CheckpointPace;
  readonly #written = new Map<Group, Written>();

  constructor(tools: TieringTools, remote: RemoteStorage) {
    this.#tools = tools;
    this.#remote = remote;
    this.#pace = new CheckpointPace(tools.clock, tools.log);
  }

  /** Undefined if checkpoints are turned off. */
  get status(): CheckpointStatus | undefined {
    return this.#intervalMs === 0 ? undefined : this.#pace.status;
  }

  /** Once a second. */
  round(): void {
    if (this.#intervalMs > 0) this.#pace.maybeRun(this.#intervalMs, () => this.#writeAll());
  }

  /** Whether an expired object may be deleted, because the newest checkpoint does not name it. If it may not, a checkpoint follows soon. */
  releases(group: Group, name: string): boolean {
    if (this.#intervalMs === 0 || this.#written.get(group)?.released.has(name) === true) return true;
    this.#pace.hurry();
    return false;
  }

  get #intervalMs(): number {
    const { checkpointTarget, lanes, limits } = this.#tools;
    return checkpointTarget === undefined || lanes.length === 0 ? 0 : (limits().checkpointIntervalMs ?? 0);
  }

  async #writeAll(): Promise<boolean> {
    const { checkpointTarget, lanes, isClosed } = this.#tools;
    const target = checkpointTarget?.() ?? null;
    if (target === null) return false;
    let isDone = true;
    for (const lane of lanes) for (const group of lane.groups) if (isClosed() || !(await this.#write(lane, group, target))) isDone = false;
    return isDone;
  }

  /** @returns false if the group was reopened or closed meanwhile. */
  async #write(lane: Lane, group: Group, { folder, isTiered, tables }: CheckpointTarget): Promise<boolean> {
    const { groupCount, loop, clock, random, isClosed } = this.#tools;
    const written = this.#written.get(group) ?? { digest: null, known: null, released: new Set() };
    this.#written.set(group, written);
    const { reopenings } = group;
    const row = readHistoryRow(group);
    const { body, isEmpty, expired } = await captureGroup(group, groupCount, isTiered || row !== null ? tables : [], loop);
    const digest = `${lengthOf(body)}.${checksumOf(body)}`;
    if (digest === written.digest || (row === null && isEmpty)) {
      written.released = expired;
      return true;
    }
    const known = written.known ?? (await listCheckpoints(this.#remote, folder));
    if (isClosed()) return false;
    const next = this.#nextRow(lane, group, row, known);
    writeHistoryRow(group, next);
    // Entries are committed in order, so this row vouches for all that was captured, unless the group has dropped changes since.
    if (!(await this.#isCommitted(group)) || group.reopenings !== reopenings) return false;
    const name = newCheckpointName(folder, next.history, next.number, clock.nowMs(), random);
    written.digest = null;
    written.known = null;
    await this.#remote.upload(name.name, sealCheckpoint(body));
    written.digest = digest;
    written.released = expired;
    written.known = await deleteOlder(this.#remote, name, known);
    return true;
  }

  /** A group that may have lost rows begins a new history, so that its checkpoints replace none of those that still have them. */
  #nextRow({ store }: Lane, group: Group, row: HistoryRow | null, known: readonly CheckpointName[]): HistoryRow {
    const setAside = store.list().filter(({ isQuarantined }) => isQuarantined).length;
    const goesOn =
      row !== null && setAside <= row.setAside && !known.some(({ history, number }) => history === row.history && number > row.number);
    if (goesOn) return { history: row.history, number: row.number + 1, setAside };
    return { history: newHistory(group.id, this.#tools.random), number: 1, setAside };
  }

  /** @returns false if the journal was closed. */
  async #isCommitted(group: Group): Promise<boolean> {
    const { journal, clock, isClosed } = this.#tools;
    const endMs = clock.monotonicMs() + COMMIT_MS_MAX;
    while (!isClosed()) {
      if (group.isSaved(MANIFEST_TABLE.own, HISTORY_ROW)) return true;
      if (clock.monotonicMs() >= endMs) throw new ObjectError('timeout', `log group ${group.id} cannot commit; its disk may be full`);
      await new Promise<void>((resolve) => journal.whenReadable(resolve));
    }
    return false;
  }
}
