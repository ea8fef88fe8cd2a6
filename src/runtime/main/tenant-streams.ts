import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { Command } from '../../metadata/catalogue/commands.js';
import { catchAllCommand } from '../../metadata/catch-all-streams.js';
import type { Propose } from '../cluster/formation/ports.js';
import type { ThreadCatalogue } from '../core/threads/thread-catalogue.js';

/**
 * Creates the catch-all stream of each tenant that lacks one: older nodes create a tenant without it, and the limit of streams can refuse
 * it. It runs on the main thread of every node. The second node to ask is refused, which does no harm.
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
    return this.#catalogue.tenants.flatMap((tenant) => catchAllCommand(this.#catalogue.reader, tenant) ?? []);
  }
}
