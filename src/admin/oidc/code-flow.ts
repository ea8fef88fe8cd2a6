import * as client from 'openid-client';
import * as z from 'zod';
import { assert } from '../../base/assert.js';
import type { Claims } from '../../base/claims.js';
import { BrokerError, describeError } from '../../base/errors.js';
import { isConfidentialUrl, type OidcSettings } from '../../settings/oidc-schema.js';
import type { Attempt } from './attempt.js';
import { lacksRoleClaims, mergeClaims, needsUserInfo, personOf, withoutSuperseded } from './claims.js';
import { providerFetch } from './provider-fetch.js';

/*
  The authorization code flow (OpenID Connect Core §3.1) with PKCE. This file and its library are loaded with the first sign-in.

  Sign-ins and rechecks are rare, so nothing of the provider is cached. New keys count at once, and an outage shows on our own page.
*/

const GOOGLE = 'https://accounts.google.com';
/** Entra ID and AD FS give refresh tokens without `prompt=consent`, which they refuse to people who may not give a consent themselves. */
const MICROSOFT =
  /^https:\/\/(?:[^/]+\.(?:microsoftonline\.(?:com|us|cn)|windows\.net|ciamlogin\.com|b2clogin\.com)(?:\/|$)|[^/]+\/adfs\/?$)/;
const CLOCK_TOLERANCE_SECONDS = 30;
const REASON_LENGTH_MAX = 400;
const CLAIM_FAULTS: Readonly<Record<string, string>> = {
  iss: 'the ID token is from another issuer',
  aud: 'the ID token is for another audience',
  azp: 'the ID token was issued to another client',
  nonce: 'the ID token has the nonce of another sign-in',
  exp: 'the ID token has expired, or the clock of this node is ahead',
  nbf: 'the ID token is not valid yet, or the clock of this node is behind',
};

/** The errors with which a token endpoint says that the login is over. Others, such as `invalid_client`, say nothing about the person. */
const LOGIN_ENDED: readonly string[] = ['invalid_grant', 'access_denied', 'interaction_required', 'login_required', 'consent_required'];

const REFRESHED = z.object({ refresh_token: z.string().min(1) });

/** The data needed to recheck a person with the identity provider. It stays in the memory of one node. */
export interface ProviderLogin {
  readonly subject: string;
  /** A provider may accept each refresh token only once, so `recheckLogin` replaces it in place, even if it fails afterwards. */
  refreshToken: string | null;
  readonly accessToken: string;
  /** The claims of the latest ID token, except those that UserInfo has reported since. */
  idClaims: Claims;
}

export interface Redeemed {
  readonly claims: Claims;
  readonly login: ProviderLogin;
}

export type Recheck =
  | { readonly kind: 'confirmed'; readonly claims: Claims }
  | { readonly kind: 'ended'; readonly why: string }
  /** The provider is down, or its answer cannot be used. */
  | { readonly kind: 'unknown'; readonly why: string };

/** @returns where the browser signs in. @throws BrokerError RMQ-1060. */
export async function authorizationUrl(
  settings: OidcSettings,
  redirectUrl: string,
  attempt: Attempt,
  asksForAccount: boolean,
): Promise<string> {
  return client.buildAuthorizationUrl(await discover(settings), {
    redirect_uri: redirectUrl,
    ...scopeAndPromptOf(settings, asksForAccount),
    state: attempt.state,
    nonce: attempt.nonce,
    code_challenge: await client.calculatePKCECodeChallenge(attempt.codeVerifier),
    code_challenge_method: 'S256',
  }).href;
}

/**
 * A provider may ignore `offline_access` without `prompt=consent` (OpenID Connect Core §11). Google knows neither `prompt=login` nor that
 * scope, and has a parameter instead.
 */
export function scopeAndPromptOf({ issuer, scopes }: OidcSettings, asksForAccount: boolean): Record<string, string> {
  const all = new Set(['openid', ...scopes]);
  const isGoogle = withoutSlash(issuer) === GOOGLE;
  const isOffline = all.has('offline_access');
  if (isGoogle) all.delete('offline_access');
  const parameters: Record<string, string> = { scope: [...all].join(' ') };
  const prompts = asksForAccount ? [isGoogle ? 'select_account' : 'login'] : [];
  if (isOffline && isGoogle) parameters.access_type = 'offline';
  if (isOffline && !MICROSOFT.test(issuer)) prompts.push('consent');
  if (prompts.length > 0) parameters.prompt = prompts.join(' ');
  return parameters;
}

/** Exchanges the code of a callback for verified claims. @throws BrokerError RMQ-1032, RMQ-1060. */
export async function redeemCode(settings: OidcSettings, callbackUrl: URL, attempt: Attempt): Promise<Redeemed> {
  const configuration = await discover(settings);
  try {
    const tokens = await client.authorizationCodeGrant(configuration, callbackUrl, {
      expectedState: attempt.state,
      expectedNonce: attempt.nonce,
      pkceCodeVerifier: attempt.codeVerifier,
    });
    const claims = tokens.claims();
    if (claims === undefined) throw new Error('the provider sent no ID token');
    const login = { subject: claims.sub, refreshToken: tokens.refresh_token ?? null, accessToken: tokens.access_token, idClaims: claims };
    return { claims: await firstClaimsOf(configuration, settings, login), login };
  } catch (error) {
    // The library's errors can contain tokens, so they are not passed on as the cause.
    const cure = 'Sign in again; if that fails too, ask an admin to compare http.oidc with the settings at the provider';
    throw outageIn(error) ?? new BrokerError('RMQ-1032', `(${reasonOf(error).slice(0, REASON_LENGTH_MAX)})`, { cure });
  }
}

/** Asks the provider whether a person may still sign in, and with which claims: by the refresh token, or else at the UserInfo endpoint. */
export async function recheckLogin(settings: OidcSettings, login: ProviderLogin): Promise<Recheck> {
  try {
    const configuration = await discover(settings);
    let { accessToken } = login;
    if (login.refreshToken !== null) {
      keepRefreshToken(configuration, login);
      const tokens = await client.refreshTokenGrant(configuration, login.refreshToken);
      accessToken = tokens.access_token;
      const claims = tokens.claims(); // The ID token is optional here (OpenID Connect Core §12.2).
      if (claims !== undefined) {
        if (claims.sub !== login.subject) return { kind: 'ended', why: 'the refreshed ID token has another subject' };
        login.idClaims = claims;
        return { kind: 'confirmed', claims: await completeClaims(configuration, settings, login, accessToken) };
      }
      if (configuration.serverMetadata().userinfo_endpoint === undefined) return { kind: 'confirmed', claims: login.idClaims };
    }
    const userInfo = await client.fetchUserInfo(configuration, accessToken, login.subject);
    login.idClaims = withoutSuperseded(login.idClaims, userInfo);
    return { kind: 'confirmed', claims: mergeClaims(login.idClaims, userInfo) };
  } catch (error) {
    if (error instanceof Error && error.cause instanceof Response && error.cause.status === 401 && login.refreshToken === null)
      return { kind: 'ended', why: 'the provider no longer accepts the access token, and gave no refresh token' };
    const why = outageIn(error)?.message ?? reasonOf(error).slice(0, REASON_LENGTH_MAX);
    return { kind: error instanceof client.ResponseBodyError && LOGIN_ENDED.includes(error.error) ? 'ended' : 'unknown', why };
  }
}

/**
 * Takes the new refresh token from the provider's response as soon as it arrives. The library returns it only after further requests, which
 * may fail although the old token is spent.
 */
function keepRefreshToken(configuration: client.Configuration, login: ProviderLogin): void {
  const send = configuration[client.customFetch];
  assert(send !== undefined, 'discovery has set the fetch');
  configuration[client.customFetch] = async (url, options) => {
    const response = await send(url, options);
    // Only the token endpoint gets a POST. The library reports a body that is not JSON.
    const body: unknown =
      options.method === 'POST' && response.ok
        ? await response
            .clone()
            .json()
            .catch(() => null)
        : null;
    login.refreshToken = REFRESHED.safeParse(body).data?.refresh_token ?? login.refreshToken;
    return response;
  };
}

/**
 * Completes the claims of a sign-in, and notes which of them UserInfo reports. A recheck without a new ID token could otherwise not tell
 * a person who has lost their last group from a provider that never reports groups there.
 */
async function firstClaimsOf(configuration: client.Configuration, settings: OidcSettings, login: ProviderLogin): Promise<Claims> {
  const { idClaims, accessToken, subject } = login;
  const isNeeded = needsUserInfo(idClaims, settings);
  if (configuration.serverMetadata().userinfo_endpoint === undefined || (!isNeeded && settings.recheck === 0)) return idClaims;
  const userInfo = await client.fetchUserInfo(configuration, accessToken, subject).catch((error: unknown) => {
    // An ID token that gives a role is enough to sign in. No entry denies anything, so UserInfo could only add rights.
    if (lacksRoleClaims(idClaims, settings) && !givesRole(idClaims, settings)) throw error;
    return {};
  });
  login.idClaims = withoutSuperseded(idClaims, userInfo);
  return isNeeded ? mergeClaims(idClaims, userInfo) : idClaims;
}

/** Adds the claims of the UserInfo endpoint if the ID token lacks something. */
async function completeClaims(
  configuration: client.Configuration,
  settings: OidcSettings,
  { idClaims, subject }: ProviderLogin,
  accessToken: string,
): Promise<Claims> {
  if (configuration.serverMetadata().userinfo_endpoint === undefined || !needsUserInfo(idClaims, settings)) return idClaims;
  const userInfo = await client.fetchUserInfo(configuration, accessToken, subject).catch((error: unknown) => {
    // An outage is tried again, so that it does not cost the person a role that only UserInfo gives.
    if (lacksRoleClaims(idClaims, settings) && (outageIn(error) !== null || !givesRole(idClaims, settings))) throw error;
    return {};
  });
  return mergeClaims(idClaims, userInfo);
}

function givesRole(claims: Claims, settings: OidcSettings): boolean {
  return personOf(claims, settings).memberships.length > 0;
}

async function discover(settings: OidcSettings): Promise<client.Configuration> {
  const issuer = new URL(settings.issuer);
  // By default the library relies on TLS, and does not check the signature of an ID token.
  const execute = [client.enableNonRepudiationChecks];
  if (issuer.protocol === 'http:') execute.push(client.allowInsecureRequests);
  try {
    // With the document's own URL the library leaves the comparison of issuers to us. It would accept all organizations of Entra ID.
    const configuration = await client.discovery(
      new URL(`${withoutSlash(issuer.href)}/.well-known/openid-configuration`),
      settings.client_id,
      { [client.clockTolerance]: CLOCK_TOLERANCE_SECONDS },
      clientAuthOf(settings),
      { execute, [client.customFetch]: providerFetch(settings) },
    );
    const { issuer: announced, authorization_endpoint: endpoint = '' } = configuration.serverMetadata();
    if (withoutSlash(new URL(announced).href) !== withoutSlash(issuer.href))
      throw new Error(`it names the issuer ${announced}, which differs from http.oidc.issuer`);
    if (!URL.canParse(endpoint) || !isConfidentialUrl(new URL(endpoint))) throw new Error('it has no authorization endpoint with HTTPS');
    return configuration;
  } catch (cause) {
    const why = reasonOf(cause).slice(0, REASON_LENGTH_MAX);
    throw outageIn(cause) ?? new BrokerError('RMQ-1060', `(the discovery document of ${settings.issuer}: ${why})`, { cause });
  }
}

/** The body is preferred, because providers disagree on how the client ID and the secret are escaped in a header. */
function clientAuthOf({ client_secret: secret, client_auth: method }: OidcSettings): client.ClientAuth {
  if (secret === '') return client.None();
  return (server, ...request) => {
    const offersPost = server.token_endpoint_auth_methods_supported?.includes('client_secret_post') === true;
    const usesPost = method === 'auto' ? offersPost : method === 'client_secret_post';
    return (usesPost ? client.ClientSecretPost(secret) : client.ClientSecretBasic(secret))(server, ...request);
  };
}

function withoutSlash(url: string): string {
  return url.replace(/\/$/, '');
}

/** Finds the error of `providerFetch`, which the library wraps in its own. */
function outageIn(error: unknown): BrokerError | null {
  if (error instanceof BrokerError) return error;
  return error instanceof Error ? outageIn(error.cause) : null;
}

function reasonOf(error: unknown): string {
  if (error instanceof client.AuthorizationResponseError || error instanceof client.ResponseBodyError)
    return `the provider answered ${[error.error, error.error_description].filter(Boolean).join(': ')}`;
  const cause = error instanceof Error ? error.cause : undefined;
  // A SyntaxError quotes the text that it could not parse, which may be a token.
  if (cause instanceof Error && !(cause instanceof SyntaxError)) return reasonOf(cause);
  const claim = typeof cause === 'object' && cause !== null && 'claim' in cause ? String(cause.claim) : '';
  return CLAIM_FAULTS[claim] ?? describeError(error);
}
