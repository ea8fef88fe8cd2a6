import { describeError } from '../../../base/errors.js';
import { quotable } from '../http-client.js';
import { ObjectError, type ObjectStoreOptions } from '../ports.js';
import type { Credentials } from './credential-sources.js';

/** Temporary credentials are renewed this long before they expire. */
const RENEW_AHEAD_MS = 5 * 60_000;
/** A source that fails, or has nothing newer yet, is asked again after this time while the present credentials are valid. */
const RENEW_PAUSE_MS = 10_000;
/** A source that hangs is given up, so that the next request can ask it again. */
const LOOKUP_MS_MAX = 20_000;

/** Finds credentials, and keeps them until they expire or the store rejects them. Concurrent requests share one lookup. */
export class CredentialCache {
  readonly #options: ObjectStoreOptions;
  readonly #region: string;
  #present: Credentials | null = null;
  #renewAtMs = 0;
  #lookup: Promise<Credentials> | null = null;

  constructor(options: ObjectStoreOptions, region: string) {
    if ((options.accessKeyId === '') !== (options.secretAccessKey === '')) {
      throw new ObjectError('not-configured', 'The access key ID and the secret access key must be set together.');
    }
    this.#options = options;
    this.#region = region;
  }

  async get(signal: AbortSignal): Promise<Credentials> {
    const present = this.#present;
    if (present === null || Date.now() >= expiryOf(present)) {
      return untilAborted(this.#renew(), signal, () => new ObjectError('timeout', 'The S3 credentials were not found in time.'));
    }
    // A failed renewal is reported by the first request after the present credentials have expired.
    if (Date.now() >= this.#renewAtMs) this.#renew().catch(() => undefined);
    return present;
  }

  /** Makes the next request read the credentials again. */
  drop(rejected: Credentials): void {
    if (this.#present === rejected) this.#present = null;
  }

  #renew(): Promise<Credentials> {
    this.#renewAtMs = Date.now() + RENEW_PAUSE_MS;
    this.#lookup ??= untilAborted(this.#find(), AbortSignal.timeout(LOOKUP_MS_MAX), () => new Error('their source did not answer'))
      .then(
        (found) => {
          this.#present = found;
          this.#renewAtMs = Math.max(Date.now() + RENEW_PAUSE_MS, expiryOf(found) - RENEW_AHEAD_MS);
          return found;
        },
        (error: unknown) => {
          const reason = quotable(describeError(error), [this.#options.environment.AWS_CONTAINER_AUTHORIZATION_TOKEN]);
          throw new ObjectError('credentials', `There are no S3 credentials: ${reason}.`);
        },
      )
      .finally(() => {
        this.#lookup = null;
      });
    return this.#lookup;
  }

  async #find(): Promise<Credentials> {
    const { accessKeyId, secretAccessKey, environment } = this.#options;
    if (accessKeyId !== '') return { accessKeyId, secretAccessKey };
    // As in the AWS SDK for JavaScript, a profile that is named wins over keys in the environment.
    if (environment.AWS_ACCESS_KEY_ID && environment.AWS_SECRET_ACCESS_KEY && !environment.AWS_PROFILE) {
      return {
        accessKeyId: environment.AWS_ACCESS_KEY_ID,
        secretAccessKey: environment.AWS_SECRET_ACCESS_KEY,
        ...(environment.AWS_SESSION_TOKEN ? { sessionToken: environment.AWS_SESSION_TOKEN } : {}),
      };
    }
    const { findCredentials } = await import('./credential-sources.js');
    return findCredentials(this.#options, this.#region);
  }
}

function expiryOf(credentials: Credentials): number {
  return credentials.expiration?.getTime() ?? Number.POSITIVE_INFINITY;
}

function untilAborted<Result>(work: Promise<Result>, signal: AbortSignal, errorOf: () => Error): Promise<Result> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(errorOf());
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
