import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { JournalShape } from '../../../journal/placement.js';
import { folderOfObject, type HeldPortion, type SnapshotExtent, type SnapshotItem } from '../../../journal/snapshot/journal-snapshot.js';
import type { CatalogueSnapshot } from '../../serving/metadata/orders.js';
import type { BackupStep, BackupSteps } from '../../serving/shard/backup-steps.js';
import type { BrokerShards } from '../operators/broker-shards.js';
import type { Enquiries } from '../operators/enquiries.js';
import { type HeldData, segmentsAfterSplit } from './manifest.js';

const RENEW_MS = 1000;
const POLL_MS = 20;
/** The wait for a segment that is being rewritten, or for a commit. */
const WAIT_MS_MAX = 120_000;
const PAUSES_MAX = 5;
const BETWEEN_PAUSES_MS = 1000;
/** The catalogue is captured at once, but a large one takes long to encode. Commits do not wait for that. */
const CATALOGUE_MS_MAX = 100;
/** The held segments in one request to a shard. */
const PORTION_SEGMENTS = 50;

/** The backup cannot go on. The message is for the operator. */
export class BackupFailure extends Error {}

/** This snapshot cannot go on, but another one may. */
export class SnapshotLost extends BackupFailure {}

export interface SnapshotSources {
  readonly shards: Pick<BrokerShards, 'withLogs' | 'text' | 'shape'>;
  readonly enquiries: Pick<Enquiries, 'ask'>;
  /** A snapshot with every change that was committed before the call. It rejects with a BrokerError. */
  readonly catalogue: () => Promise<CatalogueSnapshot>;
}

/** The state of all lanes and of the catalogue at one moment, on the main thread. Its methods reject with BackupFailure or BrokerError. */
export class BrokerSnapshot {
  readonly shape: JournalShape;
  readonly #id: string;
  readonly #attempt: number;
  readonly #sources: SnapshotSources;
  readonly #shards: readonly number[];
  #renewal: NodeJS.Timeout | undefined;
  /** The first refusal. A shard forgets the backup after it, and with it the cause. */
  #refusal: BackupFailure | null = null;

  constructor(sources: SnapshotSources, backupId: string = randomUUID(), attempt = 1) {
    this.shape = sources.shards.shape;
    this.#id = `${backupId}/${attempt}`;
    this.#attempt = attempt;
    this.#sources = sources;
    this.#shards = sources.shards.withLogs;
  }

  async take(
    held: HeldData | null = null,
  ): Promise<{ readonly extents: readonly SnapshotExtent[]; readonly catalogue: CatalogueSnapshot }> {
    if (this.shape.split !== undefined)
      throw new SnapshotLost(
        'the lanes are being split; if that lasts, free space on the nodes that cluster.split-postponed names in the log',
      );
    await this.#until('pin', 'a checkpoint or a compaction');
    this.#renewal = setInterval(() => void this.#tryAll('renew'), RENEW_MS).unref();
    if (held !== null) await this.#sendHeld(held);
    for (let pauses = 1; pauses <= PAUSES_MAX; pauses += 1) {
      const extents = await this.#askAll('pause');
      const catalogue = this.#sources.catalogue();
      await Promise.race([catalogue, delay(CATALOGUE_MS_MAX)]);
      if (!(await this.#askAll('resume')).includes(false)) {
        await this.#until('committed', 'a commit');
        if (this.#sources.shards.shape.groupLanes !== this.shape.groupLanes) throw new SnapshotLost('the lanes were split');
        return { extents, catalogue: await catalogue };
      }
      await delay(BETWEEN_PAUSES_MS);
    }
    throw new SnapshotLost('the shards are too busy to pause their commits at the same time');
  }

  /** Reads the shards in turn, so that each can soon write checkpoints and remove its oldest segments again. */
  async *items(): AsyncGenerator<SnapshotItem> {
    for (const unread = new Set(this.#shards); unread.size > 0;)
      for (const shard of unread) {
        const item = await this.#ask(shard, 'read');
        if (item === null) unread.delete(shard);
        else yield* Array.isArray(item) ? item : [item];
      }
  }

  /** Rejects if a shard has lost its pins. */
  async confirm(): Promise<void> {
    await this.#askAll('renew');
  }

  /** Never rejects. A shard that does not hear of it releases its pins when their lease ends. */
  async release(): Promise<void> {
    clearInterval(this.#renewal);
    await this.#tryAll('release');
  }

  async #sendHeld({ segments, groupLanes, objects }: HeldData): Promise<void> {
    const all = segmentsAfterSplit(segments, groupLanes, this.shape.groupLanes);
    const newestObjects = [...new Map(objects.toSorted().map((name) => [folderOfObject(name), name])).values()];
    for (const shard of this.#shards) {
      await this.#ask(shard, 'renew', { segments: [], newestObjects });
      const own = all.filter(({ lane }) => lane % this.#shards.length === shard);
      while (own.length > 0) await this.#ask(shard, 'renew', { segments: own.splice(0, PORTION_SEGMENTS), newestObjects: [] });
    }
  }

  async #until(step: 'pin' | 'committed', awaited: string): Promise<void> {
    for (const endMs = performance.now() + WAIT_MS_MAX; (await this.#askAll(step)).includes(false); await delay(POLL_MS))
      if (performance.now() > endMs) throw new BackupFailure(`${awaited} did not end within ${WAIT_MS_MAX / 1000} s`);
  }

  #tryAll(step: BackupStep): Promise<unknown> {
    return Promise.allSettled(this.#shards.map((shard) => this.#ask(shard, step)));
  }

  #askAll<Step extends BackupStep>(step: Step): Promise<BackupSteps[Step][]> {
    return Promise.all(this.#shards.map((shard) => this.#ask(shard, step)));
  }

  async #ask<Step extends BackupStep>(shard: number, step: Step, held?: HeldPortion): Promise<BackupSteps[Step]> {
    const { enquiries, shards } = this.#sources;
    const answer = await enquiries.ask<'backup'>(shard, {
      kind: 'backup',
      id: this.#id,
      step,
      takesMany: true,
      ...(held === undefined ? {} : { held }),
    });
    if (answer === null) throw new SnapshotLost(`${shards.text([shard])} does not answer`);
    if ('result' in answer.body) return answer.body.result as BackupSteps[Step]; // The shard answers with the result of this step.
    // A shard that serves another backup refuses the pin. Only a backup that has begun waits for its turn.
    const { refusal, isFinal = step === 'pin' && this.#attempt === 1 } = answer.body;
    const why = `${shards.text([shard])}: ${refusal}`;
    this.#refusal ??= isFinal ? new BackupFailure(why) : new SnapshotLost(why);
    throw this.#refusal;
  }
}
