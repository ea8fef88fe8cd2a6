import { BrokerError, describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { ConnectorDefinitions } from '../../settings/connectors-schema.js';
import type { ConnectorGround } from '../operations/operators/connectors/ground.js';
import { CONNECTOR_KINDS, countFromSettings } from '../serving/connectors/settings-origin.js';

const RETRY_MS = 2000;

/**
 * Stores the sinks, sources, rules and secrets of the settings in the catalogue, at the start and after a reload. All nodes may do so at
 * once. While a metadata leader, the feature level or a tenant is missing, it keeps trying in the background.
 */
export class ConnectorsOfSettings {
  readonly #ground: ConnectorGround;
  readonly #inForce: () => ConnectorDefinitions;
  readonly #log: Logger;
  #lastAttempt: Promise<void> = Promise.resolve();
  #retry: NodeJS.Timeout | undefined;
  #lastWarning = '';
  #isClosed = false;

  constructor(ground: ConnectorGround, inForce: () => ConnectorDefinitions, log: Logger) {
    this.#ground = ground;
    this.#inForce = inForce;
    this.#log = log;
  }

  /** Changes nothing. @throws BrokerError RMQ-1002 if a definition is invalid. */
  async check(definitions: ConnectorDefinitions): Promise<void> {
    try {
      await (await this.#loadFor(definitions))?.prepareSettings(this.#ground, definitions);
    } catch (error) {
      if (!isTemporary(error)) throw error;
    }
  }

  /** Applies the settings in force. It logs its failures. */
  apply(): Promise<void> {
    this.#lastAttempt = this.#lastAttempt.then(() => this.#attempt());
    return this.#lastAttempt;
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#retry);
  }

  async #attempt(): Promise<void> {
    clearTimeout(this.#retry);
    const definitions = this.#inForce();
    try {
      await (await this.#loadFor(definitions))?.applySettings(this.#ground, definitions, this.#log);
      this.#lastWarning = '';
    } catch (error) {
      if (this.#isClosed) return;
      if (!isTemporary(error))
        return this.#log.error('connectors.not-applied', 'the connectors of the settings were not applied', { error });
      this.#retry = setTimeout(() => void this.apply(), RETRY_MS).unref();
      const warning = `some connectors of the settings have to wait: ${describeError(error)}`;
      // A conflict means that another node was first.
      if (warning !== this.#lastWarning && error.code !== 'RMQ-1030') this.#log.warn('connectors.waiting', warning);
      this.#lastWarning = warning;
    }
  }

  /** A node whose settings never had any loads nothing. */
  async #loadFor({ sinks, sources, rules, secrets }: ConnectorDefinitions) {
    const isNeeded =
      sinks.length + sources.length + rules.length + secrets.length > 0 ||
      CONNECTOR_KINDS.some((kind) => countFromSettings(this.#ground.catalogue, kind) > 0);
    return isNeeded && !this.#isClosed ? await import('../operations/operators/connectors/from-settings.js') : null;
  }
}

function isTemporary(error: unknown): error is BrokerError {
  return error instanceof BrokerError && error.code !== 'RMQ-1002';
}
