import type { Logger } from '../../../base/logger.js';
import type { ShardId } from '../../../broker/core/model.js';
import type { Command, CommandOutcome } from '../../../metadata/catalogue/commands.js';
import { withImpliedCommands } from '../../../metadata/implied-commands.js';
import type { CatalogueReader } from '../../../metadata/ports.js';
import type { Propose } from '../../cluster/formation/ports.js';
import type { BrokerShards } from './broker-shards.js';
import type { Enquiries } from './enquiries.js';
import type { OtherNodes } from './other-nodes.js';

export interface CatalogueChangeParts {
  readonly reader: CatalogueReader;
  readonly propose: Propose;
  readonly shards: BrokerShards;
  readonly others: Pick<OtherNodes, 'catchUp'>;
  readonly enquiries: Pick<Enquiries, 'ordersDone'>;
  /** Waits until the authentication thread has the changes that were sent to it. It resolves to false if the thread stays silent. */
  readonly authCaughtUp: () => Promise<boolean>;
  readonly log: Logger;
}

/**
 * Changes the catalogue for an operator or a client, on the main thread. A committed change reaches the other threads and nodes a moment
 * later. A client that connected in that moment would be judged by the old users and rules, or land in the wrong tenant. So `change`
 * returns only when the change is in force everywhere. Only background work may use the bare `propose` without `confirm`.
 */
export class CatalogueChanges {
  /** The shards that did not confirm the latest change. The shards of a node also stand for its authentication thread. */
  silent: readonly ShardId[] = [];
  /** Counts the finished waits, so that a request can tell whether `silent` was renewed while it ran. */
  confirmations = 0;
  readonly #parts: CatalogueChangeParts;
  /** Changes that were committed together share one wait. */
  #inFlight: { readonly revision: number; readonly done: Promise<void> } | null = null;

  constructor(parts: CatalogueChangeParts) {
    this.#parts = parts;
  }

  /**
   * Commits the commands in one entry. It also waits after a refusal: "already exists" tells the caller that it may use the resource.
   * @throws BrokerError RMQ-1029, RMQ-1031.
   */
  async change(commands: readonly Command[]): Promise<readonly CommandOutcome[]> {
    const { reader, propose } = this.#parts;
    const entry = withImpliedCommands(reader, commands);
    const outcomes = await propose(entry);
    await this.confirm();
    const given = new Set(commands);
    return outcomes.filter((_, at) => given.has(entry[at]));
  }

  /** Waits until all threads and nodes have the revision that the main thread has now, or have stayed silent for some seconds. */
  confirm(): Promise<void> {
    const { revision } = this.#parts.reader;
    if (this.#inFlight?.revision === revision) return this.#inFlight.done;
    const done = this.#confirm(revision);
    this.#inFlight = { revision, done };
    return done;
  }

  /** Waits until the threads of this node have carried out their orders. @returns the shards that did not confirm it. */
  async threadsDone(): Promise<readonly ShardId[]> {
    const { shards, enquiries, authCaughtUp } = this.#parts;
    const { threads, own } = shards;
    const [isAuthDone, ...areDone] = await Promise.all([authCaughtUp(), ...threads.map((thread) => enquiries.ordersDone(thread))]);
    return own.filter((_, thread) => !isAuthDone || !areDone[thread]);
  }

  async #confirm(revision: number): Promise<void> {
    const { shards, others, log } = this.#parts;
    const silent = (await Promise.all([this.threadsDone(), others.catchUp(revision)])).flat();
    if (this.#inFlight?.revision === revision) this.#inFlight = null;
    // Kafka's and gRPC's responses have no field for silent shards, so the log names them.
    if (silent.some((shard) => !this.silent.includes(shard)))
      log.warn('catalogue.not-confirmed', `${shards.text(silent)} did not confirm a change of the catalogue`, { revision });
    this.silent = silent;
    this.confirmations += 1;
  }
}
