import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type CryptoKey, decodeJwt, exportJWK, generateKeyPair, SignJWT } from 'jose';
import Provider from 'oidc-provider';
import { OIDC_CALLBACK_PATH } from '../../../src/settings/oidc-schema.js';

export const CLIENT_SECRET = 'a-client_secret~with+awkward%signs';
const GROUPS: Readonly<Record<string, string[]>> = {
  ann: ['staff', 'mq-admins'],
  bob: ['acme'],
  kim: ['acme', 'beta', 'staff'],
  eve: ['sales'],
};
const ROLES = [
  { group: 'staff', role: 'viewer' },
  { group: 'mq-admins', role: 'admin' },
  { group: 'acme', role: 'operator', tenant: 'default' },
  { group: 'beta', role: 'operator', tenant: 'beta' },
];
const KEYS = await generateKeyPair('RS256', { extractable: true });
const LOGIN_PAGE = '<link rel="icon" href="data:,"><form><label>Login <input name="login"></label><button>Log in</button></form>';

/**
 * The package oidc-provider at `localhost`, which to a browser is another site than a broker at 127.0.0.1. Like Okta, it gives names and
 * groups only at its UserInfo endpoint.
 */
export class IdentityProvider {
  issuer = '';
  /** Claims that replace those of each ID token, which is then signed again. */
  wrongClaims: object | null = null;
  signingKey: CryptoKey = KEYS.privateKey;
  /** The accounts and their groups, which a test may change. */
  readonly groups: Map<string, string[]> = new Map(Object.entries(GROUPS));
  /** Each refresh token is accepted only once. */
  givesRefreshTokens = true;
  /** Answers all requests instead of the provider. */
  outage: ((response: ServerResponse) => void) | null = null;
  /** Limits the outage to one endpoint: `/token`, `/jwks` or `/me`. */
  outagePath = '';
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
  }

  /** @param brokerUrl the origin of the dashboard. */
  static async start(brokerUrl: string, tls?: { readonly cert: string; readonly key: string }): Promise<IdentityProvider> {
    const server = tls === undefined ? createServer() : createTlsServer(tls);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const bound = server.address();
    assert.ok(typeof bound === 'object' && bound !== null);
    const started = new IdentityProvider(server);
    started.issuer = `${tls === undefined ? 'http' : 'https'}://localhost:${bound.port}`;
    await started.#serve(brokerUrl + OIDC_CALLBACK_PATH);
    return started;
  }

  /** The settings of a broker that uses this provider. */
  get settings(): string[] {
    return [
      `http.oidc.issuer=${this.issuer}`,
      'http.oidc.client_id=robustmq',
      `http.oidc.client_secret=${CLIENT_SECRET}`,
      'http.oidc.timeout=15s',
      `http.oidc.roles=${JSON.stringify(ROLES)}`,
    ];
  }

  /** Follows the provider's redirects as a browser would. @returns the query of the callback. */
  async logIn(authorizationUrl: string, login: string): Promise<string> {
    const cookies: string[] = [];
    let url = new URL(authorizationUrl);
    while (url.origin === this.issuer) {
      if (url.pathname.startsWith('/interaction/')) url.searchParams.set('login', login);
      const response = await fetch(url, { redirect: 'manual', headers: { cookie: cookies.join('; ') } });
      const text = await response.text();
      cookies.unshift(...response.headers.getSetCookie().map((cookie) => cookie.split(';')[0]));
      url = new URL(response.headers.get('location') ?? assert.fail(text), url);
    }
    return url.search.slice(1);
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #serve(redirectUrl: string): Promise<void> {
    const provider = new Provider(this.issuer, {
      clients: [
        {
          client_id: 'robustmq',
          client_secret: CLIENT_SECRET,
          redirect_uris: [redirectUrl],
          grant_types: ['authorization_code', 'refresh_token'],
        },
      ],
      issueRefreshToken: () => this.givesRefreshTokens,
      rotateRefreshToken: true,
      jwks: { keys: [{ ...(await exportJWK(KEYS.privateKey)), kid: 'one' }] },
      cookies: { keys: ['a key for tests'] },
      pkce: { required: () => true },
      features: { devInteractions: { enabled: false } },
      claims: { profile: ['preferred_username', 'groups'], email: ['email'] },
      ttl: { AccessToken: 600, AuthorizationCode: 600, Grant: 600, IdToken: 600, Interaction: 600, RefreshToken: 600, Session: 600 },
      findAccount: (_context, sub) => {
        const login = sub.slice('id-'.length);
        const groups = this.groups.get(login);
        // Providers leave out an empty list.
        return groups && { accountId: sub, claims: () => ({ sub, preferred_username: login, ...(groups.length > 0 && { groups }) }) };
      },
    });
    provider.use(async (context, next) => {
      await next();
      if (context.path !== '/token' || context.status !== 200 || this.wrongClaims === null) return;
      const body = context.body as { id_token: string };
      const token = new SignJWT({ ...decodeJwt<object>(body.id_token), ...this.wrongClaims });
      body.id_token = await token.setProtectedHeader({ alg: 'RS256', kid: 'one' }).sign(this.signingKey);
    });
    const callback = provider.callback();
    this.#server.on('request', (request, response) => {
      response.setHeader('connection', 'close');
      if (this.outage !== null && request.url?.startsWith(this.outagePath)) this.outage(response);
      else if (request.url?.startsWith('/interaction/')) void interact(provider, request, response);
      else void callback(request, response);
    });
  }
}

async function interact(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const login = new URL(request.url ?? '', provider.issuer).searchParams.get('login');
  if (login === null) return void response.writeHead(200, { 'content-type': 'text/html' }).end(LOGIN_PAGE);
  if (!(login in GROUPS)) return provider.interactionFinished(request, response, { error: 'access_denied', error_description: 'unknown' });
  const accountId = `id-${login}`;
  const grant = new provider.Grant({ accountId, clientId: 'robustmq' });
  grant.addOIDCScope('openid profile email');
  await provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}
