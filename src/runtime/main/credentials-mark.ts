import type { Clock } from '../../base/clock.js';
import { describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { hasFeature } from '../../metadata/feature-level.js';
import { CREDENTIALS_MARK_KEY } from '../../metadata/ports.js';
import type { Settings } from '../../settings/schema.js';
import type { Propose } from '../cluster/formation/ports.js';
import type { ThreadCatalogue } from '../core/threads/thread-catalogue.js';

const RETRY_MS = 1000;

export interface CredentialsMarkParts {
  readonly settings: () => Settings;
  readonly catalogue: Pick<ThreadCatalogue, 'reader' | 'follow'>;
  readonly propose: Propose;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Records in the catalogue that the broker has a user or an authentication source, so that anonymous access does not return without them. */
export class CredentialsMark {
  readonly #parts: CredentialsMarkParts;
  /** The earliest time of the next proposal. It is infinite while one is in flight. */
  #nextMs = 0;

  constructor(parts: CredentialsMarkParts) {
    this.#parts = parts;
    // The mark is proposed before the first user is confirmed, so it precedes that user's deletion in the log.
    parts.catalogue.follow('user', () => this.maybePropose());
  }

  /** Call it at each tick too: the settings or the feature level may have changed, or a proposal may have failed. */
  maybePropose(): void {
    const { settings, catalogue, propose, clock, log } = this.#parts;
    const { reader } = catalogue;
    if (reader.count('user') === 0 && settings().auth.sources.length === 0) return;
    if (reader.get('setting', CREDENTIALS_MARK_KEY) !== null || clock.monotonicMs() < this.#nextMs) return;
    if (reader.get('cluster', {}) === null || !hasFeature(reader, 'credentials-mark')) return;
    this.#nextMs = Number.POSITIVE_INFINITY;
    propose([{ kind: 'put-setting', value: { ...CREDENTIALS_MARK_KEY, value: 'true' }, expected: 0 }])
      .catch((error: unknown) =>
        log.debug('auth.mark-unwritten', 'the end of anonymous access is not recorded yet', { error: describeError(error) }),
      )
      .finally(() => {
        this.#nextMs = clock.monotonicMs() + RETRY_MS;
      });
  }
}
