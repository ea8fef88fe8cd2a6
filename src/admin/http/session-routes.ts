import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { LOGIN_BYTES_MAX } from '../../base/before-login.js';
import { BrokerError, describeError } from '../../base/errors.js';
import type { AdminAccess } from '../ports.js';
import type { AccessToken } from './access-token.js';
import type { Caller, Callers } from './callers.js';
import { settingOf } from './cookie.js';
import { addOwnPassword } from './own-password.js';
import { API_PREFIX } from './question-routes.js';
import { isCrossOrigin } from './same-origin.js';
import { SESSION_MS_MAX, type Sessions, type SignedIn } from './sessions.js';

/*
  Signing in and out.

    POST   /api/v1/session   { name, password }, { token }, or { key } of a link that works once   -> a cookie, and who has signed in
    GET    /api/v1/session   who is signed in; else 401, and with ?quiet 204, which browsers do not report as a fault
    DELETE /api/v1/session   signs out
    PUT    /api/v1/session/password   own-password.ts
*/

const WORDS = z.union([
  z.strictObject({ name: z.string().max(255), password: z.string().max(4096) }),
  z.strictObject({ token: z.string().trim().max(1024) }),
  z.strictObject({ key: z.string().max(1024) }),
]);
type Words = z.infer<typeof WORDS>;

export interface SignInOptions {
  readonly access: AdminAccess;
  readonly token: AccessToken;
  readonly callers: Callers;
  readonly sessions: Sessions;
}

export function addSessionRoutes(app: FastifyInstance, { access, token, callers, sessions }: SignInOptions): void {
  const url = `${API_PREFIX}/session`;
  const config = { isOpenTo: () => true };

  const signedIn = async (words: Words, address: string): Promise<SignedIn> => {
    if ('password' in words) {
      const { name, proof } = await access.accounts.signIn(words.name, words.password, address);
      return { by: 'operator', name, proof };
    }
    if ('token' in words && token.admits(words.token)) return { by: 'token', name: '', proof: token.proof };
    const grant = 'token' in words ? access.accounts.tokenOf(words.token) : null;
    if (grant !== null) return { by: 'token', name: grant.name, proof: grant.proof };
    if ('key' in words && access.takeKey(words.key)) return { by: 'link', name: '', proof: '' };
    throw 'key' in words
      ? new BrokerError('RMQ-1032', '(the link has already been used or has expired)', { cure: '`robust-ctl dashboard` prints a new one' })
      : new BrokerError('RMQ-1032', '(invalid token)', {
          cure: 'Use the value of http.token, or the token in data_path/secrets/http-token',
        });
  };

  const noted = async (words: Words, address: string): Promise<SignedIn> => {
    try {
      return await signedIn(words, address);
    } catch (error) {
      // Without blanks, as names are: nobody writes himself another address.
      access.noteSignIn(`http ${address}${'name' in words ? ` as ${words.name.replace(/\s/g, '_')}` : ''}`, describeError(error));
      throw error;
    }
  };

  app.post(url, { config, bodyLimit: LOGIN_BYTES_MAX.http }, async (request, reply) => {
    if (isCrossOrigin(request.headers)) throw new BrokerError('RMQ-1040', '(cross-origin request)');
    callers.checkSecretsSafe(request.raw);
    const words = WORDS.safeParse(request.body);
    if (!words.success) throw new BrokerError('RMQ-1036', '(expected { name, password }, { token }, or the { key } of a sign-in link)');
    const { id, session } = sessions.begin(await noted(words.data, request.ip));
    const caller = callers.ofSession(session, request.ip);
    if (caller !== null) access.noteSignIn(caller.by, null);
    reply.header('set-cookie', settingOf(callers.cookieOf(request.raw), id, SESSION_MS_MAX / 1000));
    return shown(caller);
  });

  app.get<{ Querystring: { quiet?: string } }>(url, { config }, async (request, reply) => {
    const { caller } = request;
    if (caller === null && request.query.quiet !== undefined) return reply.code(204).send();
    return shown(caller);
  });

  app.delete(url, { config: { needs: { role: 'viewer', tenantScope: 'any' } } }, async (request, reply) => {
    const session = request.caller?.session ?? null;
    if (session !== null) sessions.end(session);
    reply.header('set-cookie', settingOf(callers.cookieOf(request.raw), '', 0));
    return { text: 'signed out' };
  });

  addOwnPassword(app, { access, callers, sessions });
}

/** @throws BrokerError RMQ-1032: nobody is signed in. */
function shown(caller: Caller | null): object {
  if (caller === null) throw new BrokerError('RMQ-1032', '(not signed in)', { cure: 'Sign in at /dashboard/' });
  const { name, role, tenant, session } = caller;
  const hasPassword = session?.by === 'operator';
  return { name, role, tenant, hasPassword, endsAtMs: session === null ? null : session.beganAtMs + SESSION_MS_MAX };
}
