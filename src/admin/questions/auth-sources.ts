import { z } from 'zod';
import { type Page, type PageAsk, pageAsk, pageOf, type Question, tenantAsk } from './question.js';

/* Authentication sources: users of the broker, files, databases, directories and programs that say who a client is. */

export interface AuthSourceRow {
  readonly name: string;
  /** `users`, `postgresql`, `ldap`, ... */
  readonly type: string;
  /** `up`; `down`: it did not answer, and is asked again after a pause; `idle`: no login needs it. */
  readonly state: 'up' | 'down' | 'idle';
  /** Logins that wait for its answer. */
  readonly backlog: number;
  readonly succeeded: number;
  readonly failed: number;
  /** It did not know the client, and the next source was asked. */
  readonly ignored: number;
  readonly errors: number;
  readonly timeouts: number;
  readonly latencyMsAverage: number | null;
  readonly latencyMsMax: number | null;
  /** Empty: there was none. */
  readonly lastFault: string;
  readonly lastFaultAtMs: number | null;
}

export const AUTH_SOURCE_LIST: Question<PageAsk, Page<AuthSourceRow>> = {
  name: 'auth-source-list',
  summary: 'Lists the authentication sources of this node, with their state, backlog and last error',
  asks: z.strictObject(pageAsk),
  answers: pageOf(
    z.looseObject({
      ...{ name: z.string(), type: z.string(), state: z.enum(['up', 'down', 'idle']), backlog: z.int() },
      ...{ succeeded: z.int(), failed: z.int(), ignored: z.int(), errors: z.int(), timeouts: z.int() },
      ...{ latencyMsAverage: z.number().nullable(), latencyMsMax: z.number().nullable() },
      ...{ lastFault: z.string(), lastFaultAtMs: z.number().nullable() },
    }),
  ),
  http: { method: 'GET', path: '/auth/sources' },
};

export interface AuthSourceTestAsk {
  readonly name: string;
  readonly user: string;
  readonly tenant: string;
  readonly clientId: string;
  readonly password: string | null;
}

/**
 * found: it has an account of this name. right, wrong: the password that was given. allowed, denied: it judges by itself. unknown: it knows nothing of
 * the user. failed: it did not answer, or not as it should.
 */
export type AuthSourceOutcome = 'found' | 'right' | 'wrong' | 'allowed' | 'denied' | 'unknown' | 'failed';

export interface AuthSourceAnswer {
  readonly outcome: AuthSourceOutcome;
  /** In words. */
  readonly text: string;
  readonly ms: number;
  /** Null: it says nothing of that. */
  readonly isSuperuser: boolean | null;
  /** Rules of access that come with the user. Null: it says nothing of rights. */
  readonly rules: number | null;
}

export const AUTH_SOURCE_TEST: Question<AuthSourceTestAsk, AuthSourceAnswer> = {
  name: 'auth-source-test',
  summary: 'Looks up a user in an authentication source, and shows the result and the response time',
  asks: z.strictObject({
    name: z.string().min(1).max(255).describe('Name of the source'),
    user: z.string().min(1).max(65_535).describe('User name'),
    tenant: tenantAsk,
    clientId: z.string().max(65_535).default('').describe('Client identifier, for sources that use it'),
    password: z.string().max(65_535).nullable().default(null).describe('Password to verify; optional'),
  }),
  answers: z.looseObject({
    outcome: z.enum(['found', 'right', 'wrong', 'allowed', 'denied', 'unknown', 'failed']),
    ...{ text: z.string(), ms: z.number(), isSuperuser: z.boolean().nullable(), rules: z.int().nullable() },
  }),
  http: { method: 'POST', path: '/auth/sources/{name}/test' },
};
