import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { BrokerError, describeError } from '../../base/errors.js';
import type { AdminAccess, Grant } from '../ports.js';
import { NEW_PASSWORD, OPERATOR_CHANGE } from '../questions/operators.js';
import type { Callers } from './callers.js';
import { API_PREFIX } from './question-routes.js';
import type { Sessions } from './sessions.js';

/*
  An operator of any role gives himself another password:

    PUT /api/v1/session/password   { current, password }

  Who finds a browser that is signed in does not have the account by that: the current password is asked for, and wrong ones count as failed sign-ins do.
*/

const ASK = z.strictObject({ current: z.string().max(4096), password: NEW_PASSWORD });

export interface OwnPasswordOptions {
  readonly access: AdminAccess;
  readonly callers: Callers;
  readonly sessions: Sessions;
}

export function addOwnPassword(app: FastifyInstance, { access, callers, sessions }: OwnPasswordOptions): void {
  const verify = async (name: string, current: string, address: string, by: string): Promise<Grant> => {
    try {
      return await access.accounts.signIn(name, current, address);
    } catch (error) {
      access.noteSignIn(by, describeError(error));
      // To a browser 401 says that nobody is signed in.
      if (error instanceof BrokerError && error.code === 'RMQ-1032')
        throw new BrokerError('RMQ-1040', '(the current password is wrong)', { cause: error, cure: 'An admin can reset your password' });
      throw error;
    }
  };

  app.put(`${API_PREFIX}/session/password`, { config: { needs: { role: 'viewer', tenantScope: 'any' } } }, async (request) => {
    const { caller } = request;
    if (caller?.session?.by !== 'operator')
      throw new BrokerError('RMQ-1040', '(only an operator who signed in with a password can change it)');
    callers.checkSecretsSafe(request.raw);
    const ask = ASK.safeParse(request.body);
    if (!ask.success)
      throw new BrokerError(
        'RMQ-1036',
        `(expected { current, password }; ${ask.error.issues.map(({ path, message }) => `${path.join('.')} ${message}`).join('; ')})`,
      );
    const { name, by, session } = caller;
    const { current, password } = ask.data;
    const { proof } = await verify(name, current, request.ip, by);
    if (access.accounts.operator(name)?.proof !== proof) throw new BrokerError('RMQ-1030', '(the password was changed concurrently)');
    await sessions.outlive(session, async () => {
      await access.ask(OPERATOR_CHANGE.name, { name, password }, by);
      callers.stillOf(request.raw, request.ip, caller); // It goes on with the new one from now on, and ends with the next.
    });
    return { text: 'changed your password, and ended your other sessions' };
  });
}
