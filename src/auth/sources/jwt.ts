import { decodeProtectedHeader, errors, type JWTPayload, type JWTVerifyGetKey, type JWTVerifyOptions, jwtVerify } from 'jose';
import { findClaim } from '../../base/claims.js';
import type { Clock } from '../../base/clock.js';
import type { Logger } from '../../base/logger.js';
import { type LogRate, RateLimitedLog } from '../../base/rate-limited-log.js';
import type { JwtSettings } from '../../settings/auth-source-schema.js';
import type { ConnectFacts } from '../ports.js';
import { isTrue } from './account-row.js';
import { RemoteKeys } from './jwks.js';
import { KeyFile } from './key-file.js';
import { rolesOfClaim } from './outside-roles.js';
import { rulesOfClaim } from './outside-rules.js';
import { denied, type Grant, IGNORED, type Judgement, type Source, SourceFault } from './source.js';
import { Template } from './templates.js';

const TOKEN_BYTES_MAX = 16_384;
const MS_PER_SECOND = 1000;
/** Read if `rules_claim` is not set. Most tokens have no such claim. */
const USUAL_RULES_CLAIM = 'acl';
/** Name the application that a provider has issued a token to (OpenID Connect Core §2, RFC 9068 §2.2). */
const APPLICATION_CLAIMS = ['aud', 'azp', 'client_id'];
const ABSENCE_RATE: LogRate = { lines: 1, periodMs: 10 * 60 * MS_PER_SECOND };

/** The token is at fault, and not the source of its key. */
const FAULTS_OF_TOKENS = [
  errors.JWTExpired,
  errors.JWTClaimValidationFailed,
  errors.JWTInvalid,
  errors.JWSInvalid,
  errors.JWSSignatureVerificationFailed,
  errors.JOSEAlgNotAllowed,
  errors.JOSENotSupported,
  errors.JWKSNoMatchingKey,
  errors.JWKSMultipleMatchingKeys,
];

/** Signed tokens (RFC 7519). Which algorithms are taken is in the settings, and nothing that a token says changes it. */
export class Jwt implements Source {
  readonly recheck: null = null; // What it may is in the token, until that expires.
  readonly tellsChanges = true;
  onChanged: () => void = () => {};
  readonly #settings: JwtSettings;
  readonly #clock: Clock;
  /** null: the key is in the settings. */
  readonly #remote: RemoteKeys | null;
  readonly #keyOf: JWTVerifyGetKey;
  readonly #claims: readonly (readonly [string, Template])[];
  readonly #options: JWTVerifyOptions;
  readonly #absences: Readonly<Record<'roles_claim' | 'rules_claim', RateLimitedLog>>;

  /** @throws BrokerError RMQ-1001, RMQ-1002; RangeError. */
  constructor(settings: JwtSettings, clock: Clock, log: Logger) {
    const { algorithms, issuer, audience, leeway } = settings;
    this.#settings = settings;
    this.#clock = clock;
    this.#absences = {
      roles_claim: new RateLimitedLog(log, clock, ABSENCE_RATE),
      rules_claim: new RateLimitedLog(log, clock, ABSENCE_RATE),
    };
    const remote = settings.jwks_url === '' ? null : new RemoteKeys(settings, clock, log);
    this.#remote = remote;
    this.#keyOf = remote === null ? openKey(settings, clock, log) : (header, token) => remote.keyOf(header, token);
    this.#claims = Object.entries(settings.claims).map(([name, text]) => [name, new Template(text)] as const);
    this.#options = {
      algorithms: [...algorithms],
      clockTolerance: leeway / MS_PER_SECOND,
      ...(issuer === '' ? {} : { issuer }),
      ...(audience === '' ? {} : { audience }),
    };
  }

  async judge(facts: ConnectFacts): Promise<Judgement> {
    const token = this.#tokenOf(facts);
    if (token === null) return IGNORED;
    // The next source might admit the client without the roles and rules of its token.
    if (token.length > TOKEN_BYTES_MAX) return denied(`the token has ${token.length} bytes; the limit is ${TOKEN_BYTES_MAX}`);
    let claims: JWTPayload;
    try {
      claims = (await jwtVerify(token, this.#keyOf, { ...this.#options, currentDate: new Date(this.#clock.nowMs()) })).payload;
    } catch (error) {
      if (FAULTS_OF_TOKENS.some((kind) => error instanceof kind)) return denied(error instanceof Error ? error.message : 'invalid token');
      throw error;
    }
    const unchecked = faultOfScope(claims, this.#settings);
    if (unchecked !== null) return denied(unchecked);
    for (const [name, template] of this.#claims) {
      const { value, fault } = findClaim(claims, name);
      if (fault !== null) return denied(fault);
      if (String(value ?? '') !== template.fill(facts)) return denied(`the claim ${name} does not have the required value`);
    }
    const user = this.#userOf(claims, facts);
    if (user === null) return denied(`the claim ${this.#settings.user_claim} is missing or does not match the user name`);
    return { kind: 'allowed', grant: this.#grantOf(claims, user) };
  }

  memoryKeyOf(): null {
    return null; // A signature is verified faster than it would be found.
  }

  async close(): Promise<void> {
    await this.#remote?.close();
  }

  /** null: what the client shows is no token, and means another source. */
  #tokenOf({ password, userName }: ConnectFacts): string | null {
    const shown = this.#settings.from === 'username' ? userName : password === null ? null : Buffer.from(password).toString('latin1');
    if (shown === null || !/^[\w-]+\.[\w-]+\.[\w-]+$/.test(shown)) return null;
    try {
      decodeProtectedHeader(shown);
      return shown;
    } catch {
      return null; // Three words with dots between them, and no token.
    }
  }

  /** A token names its user: a client with it is that user and no other. */
  #userOf(claims: JWTPayload, { userName }: ConnectFacts): string | null {
    const given = this.#settings.from === 'username' ? '' : (userName ?? '');
    const claimed = findClaim(claims, this.#settings.user_claim).value;
    if (typeof claimed === 'string' && claimed !== '') return given === '' || given === claimed ? claimed : null;
    const isBound = this.#claims.some(([, { places }]) => places.includes('username'));
    return isBound && given !== '' ? given : null;
  }

  #grantOf(claims: JWTPayload, user: string): Grant {
    const { rules_claim, roles_claim, superuser_claim, leeway } = this.#settings;
    const { value: rules, fault } = findClaim(claims, rules_claim ?? USUAL_RULES_CLAIM);
    if (fault !== null) throw new SourceFault(`rules_claim: ${fault}`);
    const lacksRules = rules === undefined && Boolean(rules_claim);
    if (lacksRules) this.#warnOfAbsence('rules_claim', claims, user);
    return {
      user,
      isSuperuser: isTrue(findClaim(claims, superuser_claim).value),
      rules: lacksRules ? [] : rules === undefined ? null : rulesOfClaim(rules),
      ...rolesOfClaim(claims, roles_claim, () => this.#warnOfAbsence('roles_claim', claims, user)),
      expiresAtMs: claims.exp === undefined ? 0 : claims.exp * MS_PER_SECOND + leeway,
      stamp: '',
    };
  }

  /** Providers omit an empty list, so the client logs in. A mistyped path looks the same, which the operator must be able to see. */
  #warnOfAbsence(setting: 'roles_claim' | 'rules_claim', claims: JWTPayload, user: string): void {
    const effect = setting === 'roles_claim' ? 'no roles from it, and rules that deny by a role do not apply' : 'no rights from it';
    this.#absences[setting].warn('auth.claim-absent', `a token lacks the claim that ${setting} names, so the client gets ${effect}`, {
      source: this.#settings.name,
      claim: this.#settings[setting] ?? '',
      user,
      present: Object.keys(claims).join(' '),
    });
  }
}

/**
 * Refuses a token that says whom it is for, or who issued it, where the settings have nothing to compare that with (RFC 7519 §4.1.3,
 * RFC 8725 §3.8). A provider signs the tokens of all applications with its keys, and some providers those of all their customers.
 */
function faultOfScope(token: JWTPayload, { audience, issuer, jwks_url, claims }: JwtSettings): string | null {
  const unchecked = (claim: string, step: string): string => `the token has the claim ${claim}, which this source does not check: ${step}`;
  if (token.aud !== undefined && audience === '' && claims.aud === undefined) return unchecked('aud', 'set audience');
  if (jwks_url === '') return null;
  if (token.iss !== undefined && issuer === '' && claims.iss === undefined) return unchecked('iss', 'set issuer');
  if (audience !== '' || APPLICATION_CLAIMS.some((name) => claims[name] !== undefined)) return null;
  const application = APPLICATION_CLAIMS.find((name) => token[name] !== undefined);
  return application === undefined ? null : unchecked(application, `set claims.${application}`);
}

/** @throws BrokerError RMQ-1001, RMQ-1002. */
function openKey({ secret, public_key }: JwtSettings, clock: Clock, log: Logger): JWTVerifyGetKey {
  if (secret !== '') {
    const key = Buffer.from(secret);
    return () => key;
  }
  const file = new KeyFile(public_key, clock, log);
  return () => file.key;
}
