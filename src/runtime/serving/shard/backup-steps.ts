import { lanesOf } from '../../../journal/placement.js';
import type { ShardJournal } from '../../../journal/shard-journal.js';
import { type HeldPortion, JournalSnapshot, type SnapshotExtent, type SnapshotItem } from '../../../journal/snapshot/journal-snapshot.js';
import { StoreError } from '../../../storage/ports.js';
import { BufferGarbage } from '../../core/threads/buffer-garbage.js';

/** Commits go on after this time, even if the node that makes the backup has died. */
const PAUSE_MS_MAX = 500;
/** A backup that has not been heard of for this long is given up. */
const LEASE_MS = 30_000;
/** One read takes further items until it reaches one of these limits. */
const READ_ITEMS_MAX = 256;
const READ_BYTES = 64 * 1024;
const READ_MS_MAX = 2;

/** The result of each step. `pin` and `committed` are repeated until they are true. */
export interface BackupSteps {
  readonly pin: boolean;
  readonly pause: SnapshotExtent;
  /** False if the pause had ended before, so that the snapshots of the shards may not agree. */
  readonly resume: boolean;
  readonly committed: boolean;
  /** Null after the last item. */
  readonly read: SnapshotItem[] | SnapshotItem | null;
  readonly renew: null;
  readonly release: null;
}

export type BackupStep = keyof BackupSteps;
export type BackupAnswer = { readonly result: BackupSteps[BackupStep] } | BackupRefusal;

export interface BackupRefusal {
  readonly refusal: string;
  /** Another snapshot would fail in the same way. */
  readonly isFinal?: boolean;
}

export interface BackupAsk {
  /** `BACKUP/ATTEMPT`. */
  readonly id: string;
  readonly step: BackupStep;
  /** It comes with `renew`. */
  readonly held?: HeldPortion;
  /** `read` may return several items. Nodes of 0.11 return one at a time without it. */
  readonly takesMany?: boolean;
}

interface BackedUpShard {
  readonly shard: number;
  readonly shardCount: number;
  readonly journal: ShardJournal;
  readonly inTurn: (run: () => void) => void;
}

const running = new WeakMap<ShardJournal, ShardBackup>();

/** Takes one step of the backup with this id. A shard serves one backup at a time. */
export async function takeBackupStep(shard: BackedUpShard, ask: BackupAsk): Promise<BackupAnswer> {
  const { id, step } = ask;
  const other = running.get(shard.journal);
  if (step === 'pin' && other !== undefined && isLaterAttempt(id, other.id)) other.release();
  if (step === 'pin' && !running.has(shard.journal)) running.set(shard.journal, new ShardBackup(shard, id));
  const backup = running.get(shard.journal);
  if (backup?.id !== id)
    return { refusal: step === 'pin' ? 'another backup is running' : 'it was restarted or got another leader during the backup' };
  try {
    return { result: await backup.take(ask) };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    backup.release();
    return { refusal: error.message, isFinal: error.fault === 'corrupt' || error.fault === 'disk-full' };
  }
}

/** A node that has stopped could not release its attempt, and the next one need not wait for the lease. */
function isLaterAttempt(id: string, runningId: string): boolean {
  const [[backup, attempt], [runningBackup, runningAttempt]] = [id.split('/'), runningId.split('/')];
  return backup === runningBackup && Number(attempt) > Number(runningAttempt);
}

/** A snapshot with the deadlines that protect the shard from a backup that hangs. */
class ShardBackup {
  readonly id: string;
  readonly #shard: BackedUpShard;
  readonly #snapshot: JournalSnapshot;
  readonly #lease = setTimeout(() => this.release(), LEASE_MS).unref();
  readonly #garbage = new BufferGarbage(4);
  #pauseEnd: NodeJS.Timeout | undefined;

  constructor(shard: BackedUpShard, id: string) {
    this.id = id;
    this.#shard = shard;
    this.#snapshot = new JournalSnapshot(shard.journal, lanesOf(shard.shard, shard.journal.shape, shard.shardCount));
  }

  /** @throws StoreError. */
  async take({ step, held, takesMany = false }: BackupAsk): Promise<BackupSteps[BackupStep]> {
    const snapshot = this.#snapshot;
    this.#lease.refresh();
    snapshot.ensureOpen();
    switch (step) {
      case 'pin':
        return snapshot.isPinned;
      case 'pause':
        this.#pauseEnd = setTimeout(() => this.#resume(), PAUSE_MS_MAX);
        return snapshot.pause();
      case 'resume':
        return this.#resume();
      case 'committed':
        return snapshot.isCommitted;
      case 'read':
        return await (takesMany ? this.#readMany() : this.#read());
      case 'renew':
        if (held !== undefined) snapshot.noteHeld(held);
        return null;
      case 'release':
        this.release();
        return null;
    }
  }

  release(): void {
    if (running.get(this.#shard.journal) !== this) return;
    running.delete(this.#shard.journal);
    clearTimeout(this.#lease);
    this.#snapshot.release();
    this.#resume();
  }

  /** Most items of an increment are small, and a request for each would wait for a turn of a busy shard. */
  async #readMany(): Promise<SnapshotItem[] | null> {
    const items: SnapshotItem[] = [];
    const endMs = performance.now() + READ_MS_MAX;
    let bytes = 0;
    do {
      const item = await this.#read();
      if (item === null) break;
      items.push(item);
      if (item.kind === 'part') bytes += item.part.length;
    } while (items.length < READ_ITEMS_MAX && bytes < READ_BYTES && performance.now() < endMs);
    return items.length === 0 ? null : items;
  }

  async #read(): Promise<SnapshotItem | null> {
    const item = await this.#snapshot.next();
    if (item?.kind === 'part') this.#garbage.onReceived(item.part.length);
    return item;
  }

  #resume(): boolean {
    clearTimeout(this.#pauseEnd);
    const wasUnbroken = this.#snapshot.resume();
    this.#shard.inTurn(() => {}); // Every turn ends with a flush.
    return wasUnbroken;
  }
}

export const BACKUP_QUERIES = [{ name: 'backup', on: 'lanes', run: takeBackupStep }] as const;
