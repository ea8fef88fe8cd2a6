import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { Command } from '../../metadata/catalogue/commands.js';
import { catchAllCommand, firstTenantCommand } from '../../metadata/catch-all-streams.js';
import { LEVEL_KEY } from '../../metadata/cluster-records.js';
import type { Propose } from '../cluster/formation/ports.js';
import type { ThreadCatalogue } from '../core/threads/thread-catalogue.js';

const COMMANDS_MAX = 1000;

/**
 * Creates the catch-all stream of each tenant that lacks one, as when the limit of streams has refused it, and records the first tenant of
 * each name. It runs on the main thread of every node. The second node to ask is refused, which does no harm.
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
    catalogue.follow('setting', (change) => {
      if (change !== 'reset' && change.key.key === LEVEL_KEY.key) queueMicrotask(() => void this.look());
    });
  }

  /** Once when the node serves, and then for each change of a tenant. */
  async look(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    try {
      for (let commands = this.#missing(); commands.length > 0;) {
        const outcomes = await this.#propose(commands.slice(0, COMMANDS_MAX));
        const next = this.#missing();
        // What is refused now would be refused again.
        if (outcomes.every(({ isOk }) => !isOk) && next.length >= commands.length) break;
        commands = next;
      }
    } catch (error) {
      this.#log.warn('tenant.without-stream', 'a new tenant is not complete yet; its clients may be refused', {
        error: describeError(error),
      });
    } finally {
      this.#isAsking = false;
    }
  }

  #missing(): readonly Command[] {
    const { tenants, reader } = this.#catalogue;
    return tenants.flatMap((tenant) => catchAllCommand(reader, tenant) ?? firstTenantCommand(reader, tenant) ?? []);
  }
}
