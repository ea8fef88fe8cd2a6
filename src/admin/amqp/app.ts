import { isUtf8 } from 'node:buffer';
import type { RequestListener } from 'node:http';
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { JsonTooLarge, parseBoundedJson, parseJsonLists } from '../../base/bounded-json.js';
import { isReadable, textOf } from '../../base/file-text.js';
import type { Logger } from '../../base/logger.js';
import { hasLocalName, isLocalRequest } from '../http/local-request.js';
import { NO_SCHEMA_COMPILERS } from '../http/no-schema-compilers.js';
import { problemOf } from '../http/problem.js';
import { isCrossOrigin } from '../http/same-origin.js';
import type { AdminAccess } from '../ports.js';
import { ACCESS_ROUTES } from './access-routes.js';
import { connectionRoutes } from './connection-routes.js';
import { definitionRoutes } from './definition-routes.js';
import { EXCHANGE_ROUTES } from './exchange-routes.js';
import { healthRoutes } from './health-routes.js';
import { shapeBody } from './lists.js';
import type { ManagedNode } from './managed-node.js';
import { nodeRoutes } from './node-routes.js';
import { policyRoutes } from './policy-routes.js';
import { queueRoutes } from './queue-routes.js';
import { admit } from './rights.js';
import {
  type Ask,
  badRequest,
  type ManagementAccess,
  ManagementError,
  type ManagementRoute,
  type ManagementUser,
  notAuthorized,
  notFound,
} from './route.js';

/* RabbitMQ's management API. It is loaded with the first request. A body is read only after its sender has logged in. */

const BODY_BYTES_MAX = 2 ** 20;
/** The limit for a message and for definitions, which is RabbitMQ's default. */
const LARGE_BODY_BYTES_MAX = 20 * 2 ** 20;
/** A name has 255 bytes. In the key of a binding each of them may be escaped twice. */
const PARAMETER_LENGTH_MAX = 2048;
/** Requests that are answered at the same time. Each may hold a whole list in memory. */
const IN_FLIGHT_MAX = 256;

export interface ManagementAppOptions {
  readonly access: ManagementAccess;
  readonly node: ManagedNode;
  readonly ask: AdminAccess['ask'];
  readonly log: Logger;
}

export interface ManagementApp {
  readonly onRequest: RequestListener;
}

export async function openManagementApp(options: ManagementAppOptions): Promise<ManagementApp> {
  const { node, log } = options;
  const app = fastify({
    schemaController: NO_SCHEMA_COMPILERS,
    logger: false,
    routerOptions: { maxParamLength: PARAMETER_LENGTH_MAX, ignoreTrailingSlash: true },
    // Flower does not escape the name of the default vhost.
    rewriteUrl: ({ url = '/' }) => (url === '/api/queues//' ? '/api/queues/%2F' : url),
    frameworkErrors: (error, _request, reply) => void refuse(reply, badRequest(error.message)),
  });
  // Tools send JSON under any content type, and curl calls it a form.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
  app.setErrorHandler((error, request, reply) => {
    const refusal = refusalOf(error);
    if (refusal.status === 500)
      log.error('http.failed', 'a management request failed with an internal error', { error, url: request.routeOptions.url });
    return refuse(reply, refusal);
  });
  app.setNotFoundHandler((_request, reply) => refuse(reply, notFound()));
  app.addHook('onRequest', async (request, reply) => {
    reply.headers({ 'x-content-type-options': 'nosniff', 'cache-control': 'no-store', 'content-security-policy': "default-src 'none'" });
    if (request.is404 && request.url !== '/') return await refuse(reply, notFound());
  });
  app.get('/', async () => 'This port serves the management API of RabbitMQ below /api. For the dashboard, run: robust-ctl dashboard\n');
  addRoutes(app, managementRoutes(node), options);
  await app.ready();
  return { onRequest: (request, response) => app.routing(request, response) };
}

export function managementRoutes(node: ManagedNode): readonly ManagementRoute[] {
  return [
    ...nodeRoutes(node),
    ...healthRoutes(node),
    ...queueRoutes(node),
    ...EXCHANGE_ROUTES,
    ...policyRoutes(node),
    ...connectionRoutes(node),
    ...definitionRoutes(node),
    ...ACCESS_ROUTES,
  ];
}

type Request = FastifyRequest<{ Params: Record<string, string>; Querystring: Record<string, string | string[]> }>;

function addRoutes(app: FastifyInstance, routes: readonly ManagementRoute[], { access, ask: askNode }: ManagementAppOptions): void {
  const users = new WeakMap<FastifyRequest, ManagementUser>();
  let inFlight = 0;
  for (const route of routes)
    app.route({
      method: route.method,
      url: `/api${route.path}`,
      bodyLimit: /\/publish$|^\/definitions/.test(route.path) ? LARGE_BODY_BYTES_MAX : BODY_BYTES_MAX,
      onRequest: async (request: Request) => {
        const user = await logIn(request, access);
        admit(user, route, access.vhosts(), request.params.vhost);
        users.set(request, user);
      },
      handler: async (request: Request, reply) => {
        if (inFlight >= IN_FLIGHT_MAX) throw new ManagementError(429, 'too_many_requests', 'Too many requests are in progress');
        inFlight += 1;
        try {
          const { params, headers, ip } = request;
          // A body may come long after its headers, and the user may have lost a right meanwhile.
          const user = (request.body === undefined ? users.get(request) : undefined) ?? (await logIn(request, access));
          const vhosts = admit(user, route, access.vhosts(), params.vhost);
          const query = Object.fromEntries(Object.entries(request.query).map(([name, value]) => [name, [value].flat()[0]]));
          // The node answers in the form of the question.
          const ask = ((question, fields) => askNode(question.name, fields, `management ${ip} as ${user.name}`)) as Ask;
          const answer = await route.answer({ user, params, query, headers, body: await jsonOf(request, route), vhosts, ask });
          if (answer.location !== undefined) reply.header('location', answer.location);
          if (answer.body === undefined) return await reply.code(answer.status).send();
          const body = route.method === 'GET' ? await shapeBody(answer.body, query) : answer.body;
          return await reply.code(answer.status).type('application/json').send(JSON.stringify(body));
        } finally {
          inFlight -= 1;
        }
      },
    });
}

async function logIn({ headers, method, ip, raw }: FastifyRequest, access: ManagementAccess): Promise<ManagementUser> {
  // A browser adds the credentials that it remembers to requests that other sites make. An address that the user types has the site `none`.
  const isTyped = headers['sec-fetch-site'] === 'none' && method === 'GET';
  if (!isTyped && isCrossOrigin(headers)) throw new ManagementError(403, 'forbidden', 'Cross-origin requests are not allowed');
  const isLocal = isLocalRequest(raw);
  const user = headers.authorization === undefined ? null : await access.authenticate(headers.authorization, ip, isLocal);
  if (user === null) throw new ManagementError(401, 'not_authorized', 'Not_Authorized');
  if (user.name === 'guest' && isLocal && !hasLocalName(raw)) throw notAuthorized('User guest can only log in via localhost');
  return user;
}

async function jsonOf({ body, headers }: FastifyRequest, { path }: ManagementRoute): Promise<unknown> {
  if (!(body instanceof Uint8Array) || body.length === 0) return {};
  if (headers['content-type']?.startsWith('multipart/') === true)
    throw badRequest('Send the JSON as the body of the request, not as a form');
  const text = textOf(body);
  // Valid UTF-8 may contain U+FFFD itself.
  if (!isReadable(text) && !isUtf8(body)) throw badRequest('The body is not UTF-8');
  try {
    return path.startsWith('/definitions') ? await parseJsonLists(text) : parseBoundedJson(text);
  } catch (error) {
    if (error instanceof JsonTooLarge) throw badRequest(`The body is ${error.message}`);
    throw badRequest(`The body is not valid JSON: ${error instanceof Error ? error.message : error}`);
  }
}

function refusalOf(error: unknown): ManagementError {
  if (error instanceof ManagementError) return error;
  const { status, detail } = problemOf(error);
  const reason = detail.replace(/^\((.*)\)$/s, '$1');
  if (status === 404) return notFound();
  if (status === 401 || status === 403) return notAuthorized(reason);
  if (status >= 500) return new ManagementError(status, status === 503 ? 'unavailable' : 'Internal Server Error', reason);
  return new ManagementError(status === 413 || status === 429 ? status : 400, 'bad_request', reason);
}

function refuse(reply: FastifyReply, { status, error, message }: ManagementError): FastifyReply {
  if (status === 401) reply.header('www-authenticate', 'Basic realm="RabbitMQ Management"');
  return reply.code(status).send({ error, reason: message });
}
