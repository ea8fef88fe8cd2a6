import type { CatalogueCommand, CatalogueReader } from '../../../metadata/ports.js';
import type { KafkaCatalogue } from '../../../protocols/kafka/ports.js';
import type { MainRequests } from './main-requests.js';

/** Changes of the catalogue that a client of this shard wants, and who it is. */
export interface ClientChanges {
  readonly commands: readonly CatalogueCommand[];
  readonly by: string;
}

/** Answered with why each is not so, in words, or null. */
export type CatalogueRequests = MainRequests<ClientChanges, readonly (string | null)[]>;

/** The catalogue as this shard has it, changed by main. */
export class ShardCatalogue implements KafkaCatalogue {
  readonly reader: CatalogueReader;
  readonly #requests: CatalogueRequests;

  constructor(reader: CatalogueReader, requests: CatalogueRequests) {
    this.reader = reader;
    this.#requests = requests;
  }

  change(commands: readonly CatalogueCommand[], by: string, done: (faults: readonly (string | null)[]) => void): void {
    this.#requests.ask({ commands, by }, done);
  }
}
