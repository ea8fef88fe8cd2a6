import {
  createLocalJWKSet,
  errors,
  type FlattenedJWSInput,
  type JSONWebKeySet,
  type JWTHeaderParameters,
  type JWTVerifyGetKey,
} from 'jose';
import { Agent, request } from 'undici';
import { parseBoundedJson } from '../../base/bounded-json.js';
import type { Clock } from '../../base/clock.js';
import { describeError } from '../../base/errors.js';
import { sharedLookup } from '../../base/host-lookups.js';
import type { Logger } from '../../base/logger.js';
import type { JwtSettings } from '../../settings/auth-source-schema.js';
import { SourceFault, SourceOutage } from './source.js';

/** Keys are not fetched more often than that, whatever key a token names. */
const COOLDOWN_MS = 30_000;
/** Nor than that while they cannot be fetched and others are known. */
const RETRY_MS = 5000;
/** Share of the time for an answer in which keys are fetched: what is left is for verifying by the keys that are known. */
const FETCH_SHARE = 0.5;
const ANSWER_BYTES_MAX = 1024 * 1024;

type Key = Awaited<ReturnType<JWTVerifyGetKey>>;

/**
 * The public keys of an identity provider (RFC 7517), fetched with the first token and again when they are old or a token names another. Keys that were
 * fetched once go on counting while the provider is away: a client with a valid token can log in.
 */
export class RemoteKeys {
  readonly #settings: JwtSettings;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #agent: Agent;
  #keyOf: JWTVerifyGetKey | null = null;
  #fetchedMs = 0;
  /** Not before that. */
  #nextFetchMs = 0;
  #fetching: Promise<void> | null = null;
  #isAway = false;
  #isClosed = false;

  constructor(settings: JwtSettings, clock: Clock, log: Logger) {
    this.#settings = settings;
    this.#clock = clock;
    this.#log = log;
    // With HTTP/2 a timeout would leave a dead connection open.
    this.#agent = new Agent({ connect: { lookup: sharedLookup }, allowH2: false, connections: 1, maxResponseSize: ANSWER_BYTES_MAX });
  }

  /** Rejects with an error of jose if there is no such key, with SourceFault if perhaps there is by now, and with SourceOutage if no keys are known. */
  async keyOf(header: JWTHeaderParameters, token: FlattenedJWSInput): Promise<Key> {
    if (this.#keyOf === null || this.#clock.monotonicMs() - this.#fetchedMs >= this.#settings.jwks_refresh) {
      const refreshed = this.#refresh();
      if (this.#keyOf === null || !this.#isAway) await refreshed; // Else no client waits for a provider that is away.
    }
    if (this.#keyOf === null) throw new SourceOutage('the keys cannot be fetched');
    try {
      return await this.#keyOf(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
    }
    await this.#refresh();
    try {
      return await this.#keyOf(header, token);
    } catch (cause) {
      // It may be a new key, or a made-up one: that is no reason to spare the keys that are known.
      throw this.#isAway ? new SourceFault('the key of a token is unknown, and the keys cannot be fetched', { cause }) : cause;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#agent.destroy();
  }

  /** Never rejects. */
  #refresh(): Promise<void> {
    if (this.#fetching === null && this.#clock.monotonicMs() < this.#nextFetchMs) return Promise.resolve();
    this.#fetching ??= this.#fetch().finally(() => {
      this.#fetching = null;
    });
    return this.#fetching;
  }

  async #fetch(): Promise<void> {
    const { jwks_refresh, jwks_url: url, name: source, timeout } = this.#settings;
    try {
      const { statusCode, body } = await request(url, {
        signal: AbortSignal.timeout(Math.ceil(timeout * FETCH_SHARE)),
        dispatcher: this.#agent,
        headers: { accept: 'application/json, application/jwk-set+json' },
      });
      const text = await body.text();
      if (statusCode !== 200) throw new Error(`the server responded with status ${statusCode}`);
      const answer: unknown = parseBoundedJson(text);
      if (!isKeySet(answer)) throw new Error('the response is not a JSON Web Key Set');
      this.#keyOf = createLocalJWKSet(answer);
      this.#fetchedMs = this.#clock.monotonicMs();
      this.#nextFetchMs = this.#fetchedMs + Math.min(COOLDOWN_MS, jwks_refresh);
      this.#isAway = false;
    } catch (error) {
      if (this.#keyOf === null) return; // The login that asked reports it, and the next one tries again.
      if (!this.#isAway && !this.#isClosed)
        this.#log.warn('auth.keys', 'the keys for tokens cannot be fetched; the known ones stay in use', {
          ...{ source, url, why: describeError(error) },
        });
      this.#isAway = true;
      this.#nextFetchMs = this.#clock.monotonicMs() + Math.min(RETRY_MS, jwks_refresh);
    }
  }
}

function isKeySet(answer: unknown): answer is JSONWebKeySet {
  if (typeof answer !== 'object' || answer === null || !('keys' in answer)) return false;
  return Array.isArray(answer.keys) && answer.keys.every((key) => typeof key === 'object' && key !== null);
}
