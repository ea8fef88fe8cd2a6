import * as z from 'zod';
import type { Infer } from '../../settings/infer.js';
import { type AnswerOf, type AskOf, defineQuestion, openObject, pageAsk, pageOf, tenantAsk } from './question.js';
import { secret } from './secret-fields.js';

/* Authentication sources: users of the broker, files, databases, directories and programs that say who a client is. */

const authSourceRow = openObject({
  name: z.string(),
  type: z.string().describe('Type of the source, such as `users`, `postgresql` or `ldap`'),
  state: z.enum(['up', 'down', 'idle']).describe('`down`: the source did not answer and will be retried; `idle`: no login needs it'),
  backlog: z.int().describe('Logins that are waiting for the source'),
  succeeded: z.int(),
  failed: z.int(),
  ignored: z.int().describe('Logins that went on to the next source because this one did not know the client'),
  errors: z.int(),
  timeouts: z.int(),
  latencyMsAverage: z.number().nullable(),
  latencyMsMax: z.number().nullable(),
  lastFault: z.string().describe('The latest error; empty if there was none'),
  lastFaultAtMs: z.number().nullable(),
});
export type AuthSourceRow = Infer<typeof authSourceRow>;

export const AUTH_SOURCE_LIST = defineQuestion({
  name: 'auth-source-list',
  summary: 'Lists the authentication sources of this node, with their state, backlog and last error',
  asks: z.strictObject(pageAsk),
  answers: pageOf(authSourceRow),
  http: { method: 'GET', path: '/auth/sources' },
  role: 'viewer',
  tenantScope: 'none',
  isAudited: false,
});

export const AUTH_SOURCE_TEST = defineQuestion({
  name: 'auth-source-test',
  summary: 'Looks up a user in an authentication source, and shows the result and the response time',
  asks: z.strictObject({
    name: z.string().min(1).max(255).describe('Name of the source'),
    user: z.string().min(1).max(65_535).describe('User name'),
    tenant: tenantAsk,
    clientId: z.string().max(65_535).default('').describe('Client identifier, for sources that use it'),
    password: secret(z.string().max(65_535).nullable().default(null).describe('Password to verify; optional')),
  }),
  answers: openObject({
    outcome: z
      .enum(['found', 'right', 'wrong', 'allowed', 'denied', 'unknown', 'failed'])
      .describe(
        'found, unknown: whether the account exists; right, wrong: the given password; allowed, denied: the decision of a ' +
          'source that checks logins itself; failed: no valid response',
      ),
    text: z.string().describe('The outcome as a sentence'),
    ms: z.number(),
    isSuperuser: z.boolean().nullable().describe('Whether the user is a superuser; null if the source does not say'),
    rules: z.int().nullable().describe('Number of access rules that come with the user; null if the source provides no rights'),
  }),
  http: { method: 'POST', path: '/auth/sources/{name}/test' },
  role: 'admin',
  tenantScope: 'none',
  isAudited: false,
});
export type AuthSourceTestAsk = AskOf<typeof AUTH_SOURCE_TEST>;
export type AuthSourceAnswer = AnswerOf<typeof AUTH_SOURCE_TEST>;
