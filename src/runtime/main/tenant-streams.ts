import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { CATCH_ALL } from '../../broker/topics/streams/definition.js';
import type { Command } from '../../metadata/catalogue/commands.js';
import { TENANT_DEFAULT } from '../../metadata/catalogue/resources.js';
import type { Propose } from '../operators/stream-catalogue.js';
import type { ThreadCatalogue } from '../threads/thread-catalogue.js';

/**
 * Sees to it that each tenant has a catch-all stream like that of the default tenant: what its clients publish goes there, and shards know the
 * tenant by the stream's number. On the main thread of every node; the second node to ask is refused, which does no harm.
 */
export class TenantStreams {
  readonly #catalogue: ThreadCatalogue;
  readonly #propose: Propose;
  readonly #log: Logger;
  #isAsking = false;

  constructor(catalogue: ThreadCatalogue, propose: Propose, log: Logger) {
    this.#catalogue = catalogue;
    this.#propose = propose;
    this.#log = log;
    catalogue.onTenants = () => void this.look();
  }

  /** Once when the node serves, and then for each change of a tenant. */
  async look(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    try {
      for (let commands = this.#missing(); commands.length > 0; ) {
        const outcomes = await this.#propose(commands);
        const next = this.#missing();
        // What is refused now would be refused again.
        if (outcomes.every(({ isOk }) => !isOk) && next.length >= commands.length) break;
        commands = next;
      }
    } catch (error) {
      this.#log.warn('tenant.without-stream', 'a tenant has no stream yet; its clients are refused', { error: describeError(error) });
    } finally {
      this.#isAsking = false;
    }
  }

  #missing(): readonly Command[] {
    const pattern = this.#catalogue.find(CATCH_ALL);
    if (pattern === undefined) return [];
    const numbers = this.#catalogue.tenantNumbers;
    const { id: _id, ...wish } = pattern;
    return this.#catalogue.tenants
      .filter((tenant) => tenant !== TENANT_DEFAULT && !numbers.has(tenant))
      .map((tenant): Command => ({ kind: 'create-stream', stream: { ...wish, tenant, filters: [], origin: 'system' } }));
  }
}
