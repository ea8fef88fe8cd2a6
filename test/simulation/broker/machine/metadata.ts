import { Catalogue } from '../../../../src/metadata/catalogue/catalogue.js';
import { encodeBatch } from '../../../../src/metadata/catalogue/command-codec.js';
import type { Command, CommandOutcome } from '../../../../src/metadata/catalogue/commands.js';
import { encodeDelta } from '../../../../src/metadata/catalogue/delta-codec.js';
import { RESOURCE_KINDS } from '../../../../src/metadata/catalogue/record-forms.js';
import { ThreadCatalogue } from '../../../../src/runtime/core/threads/thread-catalogue.js';
import type { ShardMetadata } from '../../../../src/runtime/main/shard-set.js';
import { streamDefaults } from '../../../../src/runtime/operations/operators/stream-catalogue.js';
import { firstCommands } from '../../../../src/runtime/serving/metadata/first-commands.js';
import { REGISTER_SCHEMA } from '../connectors/invalid-publisher.js';
import type { Setup } from '../plan.js';
import { type Actor, Channel, EPOCH_MS } from '../scheduler.js';

const UUID = '00000000-0000-4000-8000-000000000001';
const COMMIT_MS = 4;
const MESSAGE_MS = 1;

/** The product's catalogue, which outlives processes. Its Raft log has a simulator of its own, one folder up. */
export class StoredCatalogue {
  /** What each process does with a change, by its main thread. */
  readonly followers: Map<Actor, (bytes: Uint8Array) => void> = new Map();
  readonly #catalogue = new Catalogue({ onDelta: (delta) => this.#tell(encodeDelta(delta, null).slice()) });
  #index = 0;

  constructor({ hasConnectors, modes }: Setup) {
    const defaults = streamDefaults();
    const commands = firstCommands({
      clusterId: UUID,
      clusterName: 'simulated',
      tokenHash: '',
      firstVoters: 1,
      self: { id: 1, uuid: UUID, name: 'simulated', address: '', roles: ['meta', 'broker', 'journal'], version: '1' },
      legacy: null,
      streamDefaults: { ...defaults, partitions: modes?.['streams[].partitions'] ?? defaults.partitions },
    });
    this.commit(commands, EPOCH_MS);
    if (hasConnectors === true) this.commit([REGISTER_SCHEMA], EPOCH_MS);
    this.#catalogue.isReporting = true;
  }

  commit(commands: readonly Command[], atMs: number): readonly CommandOutcome[] {
    this.#index += 1;
    const data = encodeBatch({ atMs, envelopes: commands.map((command) => ({ command, requestId: null })) });
    return this.#catalogue.apply({ type: 'normal', term: 1, index: this.#index, data });
  }

  encodeFull(): Uint8Array[] {
    return Array.from(this.#catalogue.encodeFull(RESOURCE_KINDS), (chunk) => chunk.slice());
  }

  #tell(bytes: Uint8Array): void {
    for (const [main, follow] of this.followers) if (main.isAlive) follow(bytes);
  }
}

/** The metadata thread of one process, as the main thread sees it. */
export class MetadataThread implements ShardMetadata {
  readonly catalogue: ThreadCatalogue = new ThreadCatalogue();
  onFull: (chunks: readonly Uint8Array[], isConfirmed: boolean) => void = () => {};
  onDelta: (bytes: Uint8Array) => void = () => {};
  readonly #stored: StoredCatalogue;
  readonly #main: Actor;
  readonly #orders: Channel;
  readonly #notices: Pick<Channel, 'send'>;
  /** The catalogue that the node serves from until it hears of the current one. */
  #stale: readonly Uint8Array[] | null;

  /** @param hears false while the node is cut off, and learns of no change. */
  constructor(stored: StoredCatalogue, main: Actor, hears: () => boolean = () => true, stale: readonly Uint8Array[] | null = null) {
    this.#stale = stale;
    this.#stored = stored;
    this.#main = main;
    this.#orders = new Channel('the metadata log', main, COMMIT_MS);
    const notices = new Channel('the metadata thread', main, MESSAGE_MS);
    const held: (() => void)[] = [];
    const release = (): void => {
      if (hears()) for (const notice of held.splice(0)) notices.send(notice);
      else main.after(100, release);
    };
    this.#notices = { send: (notice) => held.push(notice) === 1 && release() };
    stored.followers.set(main, (bytes) =>
      this.#notices.send(() => {
        if (this.#stale !== null) return;
        this.catalogue.apply(bytes);
        this.onDelta(bytes);
      }),
    );
  }

  ready(): Promise<void> {
    this.wantFull();
    if (this.#stale !== null) return new Promise((resolve) => this.#orders.send(resolve));
    return new Promise((resolve) => this.#orders.send(() => this.#notices.send(resolve)));
  }

  wantFull(): void {
    this.#orders.send(() => {
      if (this.#stale !== null) {
        this.catalogue.load(this.#stale);
        this.onFull(this.#stale, false);
      }
      const chunks = this.#stored.encodeFull();
      this.#notices.send(() => {
        this.#stale = null;
        this.catalogue.load(chunks);
        this.onFull(chunks, true);
      });
    });
  }

  propose(commands: readonly Command[]): Promise<readonly CommandOutcome[]> {
    return new Promise((resolve) =>
      this.#orders.send(() => {
        const outcomes = this.#stored.commit(commands, this.#main.scheduler.nowMs());
        this.#notices.send(() => resolve(outcomes));
      }),
    );
  }
}
