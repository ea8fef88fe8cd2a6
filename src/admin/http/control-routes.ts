import type { FastifyInstance, FastifyRequest } from 'fastify';
import * as z from 'zod';
import { BrokerError } from '../../base/errors.js';
import type { AdminAccess } from '../ports.js';
import type { AnyQuestion, Need } from '../questions/question.js';
import type { Caller, Callers } from './callers.js';
import { askOfCaller, checkNeed } from './roles.js';
import { bodyOf } from './state-body.js';

/*
  The routes of a robust-ctl on another machine. They take the operations as the control socket does, with the rights of the caller's token.

    GET  /api/control    the caller's name, role and tenant, and the names of the audited operations
    POST /api/control    one operation

  The launcher's own requests, such as `stop` and `reload`, cannot be reached here.
*/

const PATH = '/api/control';
/** Each request is checked again, against the rights that its own operation needs. */
const TO_VIEWERS: Need = { role: 'viewer', tenantScope: 'any' };
const ASK = z.strictObject({ verb: z.literal('ask'), question: z.string().max(255), ask: z.looseObject({}) });

export function addControlRoutes(app: FastifyInstance, access: AdminAccess, callers: Callers, questions: readonly AnyQuestion[]): void {
  const options = { config: { needs: TO_VIEWERS } };
  /** Looks the token up again, because a body may come long after its headers. A session cookie is not enough. */
  const callerOf = ({ headers, ip }: FastifyRequest): Caller => {
    const caller = callers.ofToken(headers.authorization ?? '', ip);
    if (caller === null) throw new BrokerError('RMQ-1032', '(this route needs a token)', { cure: 'Use an API token' });
    return caller;
  };

  app.get(PATH, options, async (request) => {
    const { name, role, tenant } = callerOf(request);
    const audited = questions.filter(({ isAudited }) => isAudited).map((question) => question.name);
    return { name, role, tenant, audited };
  });

  app.post(PATH, options, async (request, reply) => {
    const caller = callerOf(request);
    const asked = ASK.safeParse(request.body).data;
    if (asked === undefined)
      throw new BrokerError('RMQ-1036', '(the request has an unexpected format)', {
        cure: 'Use the robust-ctl that has the same version as the server',
      });
    request.operation = asked.question;
    const question = servedQuestion(questions, asked.question);
    checkNeed(question, caller);
    const ask = askOfCaller(question, asked.ask, caller);
    request.isAudited = question.isAudited;
    return bodyOf(question, await access.ask(question.name, ask, caller.by), reply);
  });
}

/** An operation without an HTTP route stays local: a sign-in link, for example, would outlive the token that made it. */
function servedQuestion(questions: readonly AnyQuestion[], name: string): AnyQuestion {
  const question = questions.find((known) => known.name === name);
  if (question === undefined)
    throw new BrokerError('RMQ-1036', `(unknown operation "${name}")`, { cure: 'GET /api/openapi.json lists the operations' });
  if (question.http === null)
    throw new BrokerError('RMQ-1040', `(${name} is not served over HTTP)`, { cure: 'Run the command on the host of the broker' });
  return question;
}
