import { isUtf8 } from 'node:buffer';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { LOGIN_BYTES_MAX, LOGIN_POOL_BYTES } from '../../base/before-login.js';
import { BrokerError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import type { AdminAccess, RegistryRequest, RegistryResponse } from '../ports.js';
import type { Callers } from './callers.js';
import { isFromLocalProgram } from './local-request.js';
import { problemOf } from './problem.js';

/* Confluent's Schema Registry API below /registry. Clients of the broker may use it too, so the node decides who is let in. */

const CONTENT_TYPE = 'application/vnd.schemaregistry.v1+json';
const BODY_TYPES = [CONTENT_TYPE, 'application/vnd.schemaregistry+json', 'application/json', 'application/octet-stream'];
/** The longest schema with every character escaped, and its references. */
const BODY_BYTES_MAX = 2 * 1024 * 1024;
const REQUESTS_MAX = 1024;

export interface RegistryRoutesOptions {
  readonly access: AdminAccess;
  readonly callers: Callers;
  readonly isBehindProxy: boolean;
  readonly log: Logger;
}

export function addRegistry(app: FastifyInstance, options: RegistryRoutesOptions): void {
  let inFlight = 0;
  app.register(async (scope) => {
    limitBodiesBeforeLogin(scope);
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser(BODY_TYPES, { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
    scope.setErrorHandler((error, _request, reply) => {
      const { status, detail } = problemOf(error);
      if (error instanceof BrokerError) return send(reply, refusal(status, error.message));
      if (status >= 500) options.log.error('http.failed', 'an HTTP request failed with an internal error', { error, url: '/registry' });
      return send(reply, refusal(status, status === 415 ? `The Content-Type must be ${CONTENT_TYPE} or application/json` : detail));
    });
    for (const url of ['/registry', '/registry/*'])
      scope.all(url, { config: { isOpenTo: () => true }, bodyLimit: BODY_BYTES_MAX }, async (request, reply) => {
        if (inFlight >= REQUESTS_MAX) return send(reply, refusal(429, 'Too many concurrent requests; try again'));
        inFlight += 1;
        try {
          return send(reply, await answer(options, request));
        } finally {
          inFlight -= 1;
        }
      });
  });
}

/** The password of a client is checked only when its body has arrived, so long bodies share a budget until then. */
function limitBodiesBeforeLogin(scope: FastifyInstance): void {
  let reservedBytes = 0;
  scope.addHook('onRequest', async ({ caller, headers, raw }, reply) => {
    const announced = headers['transfer-encoding'] === undefined ? Number(headers['content-length'] ?? 0) : BODY_BYTES_MAX;
    if (caller !== null || announced <= LOGIN_BYTES_MAX.http || announced > BODY_BYTES_MAX || raw.socket.destroyed) return;
    if (reservedBytes + announced > LOGIN_POOL_BYTES) return await send(reply, refusal(429, 'Too many long requests; try again'));
    reservedBytes += announced;
    // A request that was answered before its end has no event of its own when the socket closes.
    const { socket } = raw;
    const release = (): void => {
      raw.off('end', release);
      socket.off('close', release);
      reservedBytes -= announced;
    };
    raw.on('end', release);
    socket.on('close', release);
  });
}

async function answer({ access, callers, isBehindProxy }: RegistryRoutesOptions, request: FastifyRequest): Promise<RegistryResponse> {
  if (access.registry === undefined) return refusal(404, 'This node serves no clients, so it has no schema registry');
  const { headers, ip: address, method, raw } = request;
  const credentials = credentialsOf(headers.authorization ?? '');
  // Many clients can send a token only as the password of basic authentication.
  const byPassword = credentials && callers.ofToken(`Bearer ${Buffer.from(credentials.password)}`, address);
  const operator = request.caller === null ? byPassword : callers.stillOf(raw, address, request.caller);
  if (operator === null && credentials === null && headers.authorization !== undefined) return refusal(401, 'Unauthorized');
  if (request.caller === null && headers.origin !== undefined) return refusal(403, 'A web page needs a session or a bearer token');
  const body = Buffer.isBuffer(request.body) ? request.body : Buffer.alloc(0);
  if (!isUtf8(body)) return refusal(400, 'The request body is not UTF-8');
  const url = request.url.replace(/^(?:\w+:\/\/[^/]*)?\/[^/?]*/, '');
  return await access.registry({
    method,
    url,
    body: body.toString(),
    address,
    isLocal: isFromLocalProgram(raw, isBehindProxy),
    operator,
    credentials,
  });
}

function credentialsOf(authorization: string): RegistryRequest['credentials'] {
  const bytes = Buffer.from(/^basic +(\S+) *$/i.exec(authorization)?.[1] ?? '', 'base64');
  const colon = bytes.indexOf(':');
  return colon < 0 ? null : { userName: bytes.toString('utf8', 0, colon), password: bytes.subarray(colon + 1) };
}

function refusal(status: number, message: string): RegistryResponse {
  return { status, text: JSON.stringify({ error_code: status, message }) };
}

function send(reply: FastifyReply, { status, text }: RegistryResponse): FastifyReply {
  if (status === 401) reply.header('www-authenticate', 'Basic realm="schema registry"');
  const type = reply.request.headers.accept?.startsWith('application/json') ? 'application/json' : CONTENT_TYPE;
  return reply.code(status).type(type).send(Buffer.from(text));
}
