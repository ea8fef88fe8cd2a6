import type { RequestListener, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import fastify, { type FastifyHttpOptions, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import { faultOfParsing, parseBoundedJson } from '../../base/bounded-json.js';
import { BrokerError, describeError } from '../../base/errors.js';
import type { Logger } from '../../base/logger.js';
import { EXPOSITION_TYPE } from '../../telemetry/metrics/exposition.js';
import type { SingleSignOn } from '../oidc/single-sign-on.js';
import type { AdminAccess } from '../ports.js';
import type { Need } from '../questions/question.js';
import type { AccessToken } from './access-token.js';
import { addBackupRoute } from './backup-route.js';
import { type Caller, Callers } from './callers.js';
import { addControlRoutes } from './control-routes.js';
import { addDashboard } from './dashboard-files.js';
import { addEvents } from './events.js';
import { group, type HealthAnswer, live, oneCheck, ready, StopCheck, started } from './health.js';
import { addIngestRoute } from './ingest-route.js';
import { isFromLocalProgram } from './local-request.js';
import { metricsPage } from './metrics-page.js';
import { NO_SCHEMA_COMPILERS } from './no-schema-compilers.js';
import { openApi } from './openapi.js';
import { PROBLEM_TYPE, problem, problemOf } from './problem.js';
import { askOf, routesOf } from './question-routes.js';
import { addRegistry } from './registry-routes.js';
import { PARAMETER_LENGTH_MAX } from './request-limits.js';
import { ADMIN_OF_ALL, checkNeed, permittedAsk, seesAllTenants, withAnyGrant } from './roles.js';
import { isSameOrigin } from './same-origin.js';
import { addSessionRoutes } from './session-routes.js';
import type { Sessions } from './sessions.js';
import type { SsoRechecks } from './sso-rechecks.js';
import { bodyOf } from './state-body.js';

/*
  The HTTP port of a node that serves. Loaded with the first request, so that the start does not wait for it.

    /metrics          for the addresses that http.metrics allows, and for viewers of all tenants
    /health/...       for everybody, in one word; with the token and ?verbose in sentences
    /dashboard/...    for everybody: the page, without any data
    /api/v1/session   for everybody: to sign in
    /ingest/NAME      for those who have the token of that HTTP source
    /registry/...     for operators, and for the clients that Kafka's listener lets in
    all else          for those whom callers.ts knows, as far as roles.ts lets them; also what is not there

  A route says itself whom it answers without the token: the path of a request can be written in many ways, and the router knows them all.
*/

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Who may ask without the token. Left out: nobody. */
    readonly isOpenTo?: (request: FastifyRequest) => boolean;
    /** What those need who are known. Left out: the role admin, of all tenants. */
    readonly needs?: Need;
  }
  interface FastifyRequest {
    /** Null: somebody without token and cookie, where that is enough. */
    caller: Caller | null;
    /** The request has reached an audited operation, which records its outcome itself. */
    isAudited: boolean;
    /** The name of the operation, if the path does not tell it. */
    operation: string;
  }
}

const TO_ANYBODY = { config: { isOpenTo: () => true } };
const TO_VIEWERS: Need = { role: 'viewer', tenantScope: 'any' };
/** Metrics name the consumer groups and topics of every tenant. */
const TO_SCRAPERS: Need = { role: 'viewer', tenantScope: 'none' };

/** Largest body: a message with its payload as base64. */
const BODY_BYTES_MAX = 4 * 1024 * 1024;
const NODE_CHECKS = ['shards', 'journal', 'descriptors'];
const CLUSTER_CHECKS = ['metadata'];
/** Methods that change nothing. */
const LOOKS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

export interface AdminAppOptions {
  readonly access: AdminAccess;
  readonly token: AccessToken;
  readonly metrics: 'loopback' | 'anybody' | 'nobody';
  readonly isBehindProxy: boolean;
  readonly sessions: Sessions;
  readonly sso?: SingleSignOn | null;
  /** It outlasts the app, as the sessions do. */
  readonly rechecks?: SsoRechecks | null;
  readonly log: Logger;
  /** The server of the port, which the app neither owns nor closes. It is null in tests that inject their requests. */
  readonly server: Server | null;
}

export interface AdminApp {
  readonly onRequest: RequestListener;
  /** Ends the event streams in an orderly way. */
  readonly endStreams: () => void;
  /** Requests that are under way go on, and the server of the port stays open. */
  readonly close: () => Promise<void>;
  /** Tests inject their requests here. */
  readonly fastify: FastifyInstance;
}

export async function openAdminApp(given: AdminAppOptions): Promise<AdminApp> {
  const { access, token, metrics, isBehindProxy, sessions, sso = null, rechecks = null, log, server } = given;
  const options: FastifyHttpOptions<Server> = {
    logger: false,
    schemaController: NO_SCHEMA_COMPILERS,
    bodyLimit: BODY_BYTES_MAX,
    trustProxy: isBehindProxy && ((_address, hop) => hop === 0), // What the proxy itself saw: a browser may write other addresses before it.
    routerOptions: { maxParamLength: PARAMETER_LENGTH_MAX },
  };
  const app = fastify<Server>(options);
  app.addContentTypeParser('application/json', { parseAs: 'string' }, (_request, body, done) => {
    try {
      done(null, body === '' ? null : parseBoundedJson(String(body))); // Nothing is asked for with a body that is empty.
    } catch (error) {
      done(Object.assign(new Error(`the request body is ${faultOfParsing(error)}`, { cause: error }), { statusCode: 400 }), undefined);
    }
  });
  app.setErrorHandler((error, request, reply) => {
    const told = problemOf(error);
    if (told.status >= 500 && !(error instanceof BrokerError))
      log.error('http.failed', 'an HTTP request failed with an internal error', { error, url: request.routeOptions.url });
    // The query is left out, because it may have a secret.
    if (told.status === 403 && request.caller !== null && !request.isAudited)
      access.noteForbidden?.(
        request.caller.by,
        request.operation || `${request.method} ${request.url.split('?', 1)[0]}`,
        describeError(error),
      );
    return reply.code(told.status).type(PROBLEM_TYPE).send(told);
  });
  app.setNotFoundHandler((_request, reply) =>
    reply
      .code(404)
      .type(PROBLEM_TYPE)
      .send(problem(404, 'not found', 'no such route; /api/openapi.json lists all routes')),
  );
  const callers = new Callers({ token, accounts: access.accounts, sessions, sso, isBehindProxy });
  app.decorateRequest('caller', null);
  app.decorateRequest('isAudited', false);
  app.decorateRequest('operation', '');
  app.addHook('onRequest', async (request, reply) => {
    reply.header('x-content-type-options', 'nosniff');
    const caller = callers.of(request.raw, request.ip);
    request.caller = caller;
    if (caller !== null && caller.session !== null) {
      reply.header('cache-control', 'no-store');
      if (!LOOKS.has(request.method) && !isSameOrigin(request.headers)) throw fromElsewhere();
    }
    const { isOpenTo, needs = ADMIN_OF_ALL } = request.routeOptions.config;
    if (isOpenTo?.(request) === true) return;
    if (caller === null) {
      reply.header('www-authenticate', 'Bearer');
      throw notAuthenticated();
    }
    if (!request.is404) withAnyGrant(caller, (acting) => checkNeed(needs, acting));
  });
  addHealth(app, access);
  addDashboard(app);
  addRegistry(app, { access, callers, isBehindProxy, log });
  addIngestRoute(app, access);
  addSessionRoutes(app, { access, token, callers, sessions, sso, rechecks });
  const isOpenTo = (request: FastifyRequest): boolean =>
    metrics === 'anybody' || (metrics === 'loopback' && isFromLocalProgram(request.raw, isBehindProxy));
  app.get('/metrics', { config: { isOpenTo, needs: TO_SCRAPERS } }, async (_request, reply) =>
    reply.type(EXPOSITION_TYPE).send(await metricsPage(access)),
  );
  // Loading this code, loading the questions and adding their routes take long. The pauses let the thread accept connections in between.
  await nextTurn();
  const questions = await access.questions();
  await nextTurn();
  addControlRoutes(app, access, callers, questions);
  addBackupRoute(app, access, callers);
  const routes = routesOf(questions);
  for (const route of routes) {
    const { url, http, question } = route;
    app.route<{ Params: Record<string, string>; Querystring: Record<string, unknown> }>({
      method: http.method,
      url,
      config: { needs: question },
      handler: async (request, reply) => {
        const { params, query, body, raw, ip, caller: before } = request;
        const caller = before === null ? null : callers.stillOf(raw, ip, before); // A body may come long after its headers.
        if (caller === null) throw notAuthenticated();
        const ask = permittedAsk(question, askOf(route, params, query, body), caller, raw.headers);
        request.isAudited = question.isAudited;
        const answer = await access.ask(question.name, ask, caller.by);
        return bodyOf(question, answer, reply);
      },
    });
  }
  const endStreams = addEvents(app, { events: access.events, callers, log });
  app.get('/api/openapi.json', { config: { needs: TO_VIEWERS } }, async () => openApi(routes, access.version));
  await app.ready();
  // Fastify answers malformed requests through its own server, which never listens.
  const onClientError = (error: Error, socket: Duplex): void => void app.server.emit('clientError', error, socket);
  server?.on('clientError', onClientError);
  const close = async (): Promise<void> => {
    server?.off('clientError', onClientError);
    await app.close();
  };
  return { onRequest: app.routing, endStreams, close, fastify: app };
}

function addHealth(app: FastifyInstance, access: AdminAccess): void {
  const add = (url: string, look: (isVerbose: boolean, name: string) => HealthAnswer): void => {
    app.get<{ Params: { name?: string }; Querystring: { verbose?: string } }>(url, TO_ANYBODY, async (request, reply: FastifyReply) => {
      const isVerbose = request.query.verbose !== undefined && seesAllTenants(request.caller);
      const { status, body } = look(isVerbose, request.params.name ?? '');
      return reply.code(status).send(body);
    });
  };
  add('/health/live', () => live());
  add('/health/startup', () => started(true));
  add('/health/ready', (isVerbose) => ready(access, isVerbose));
  add('/health/node', (isVerbose) => group(access, NODE_CHECKS, isVerbose));
  add('/health/cluster', (isVerbose) => group(access, CLUSTER_CHECKS, isVerbose));
  add('/health/checks/:name', (isVerbose, name) => oneCheck(access, name, isVerbose));
  const stopCheck = new StopCheck(access);
  app.get<{ Querystring: { verbose?: string; wait?: string } }>('/health/safe-to-stop', TO_ANYBODY, async (request, reply) => {
    const isVerbose = request.query.verbose !== undefined && seesAllTenants(request.caller);
    const { status, body } = await stopCheck.answer(request.query.wait ?? '0', isVerbose, () => request.socket.destroyed);
    return reply.code(status).send(body);
  });
}

function notAuthenticated(): BrokerError {
  return new BrokerError('RMQ-1032', '(every route except /health/... requires `Authorization: Bearer <token>`)', {
    cure: 'Use an API token or http.token; if that is not set, the token is in data_path/secrets/http-token',
  });
}

function fromElsewhere(): BrokerError {
  return new BrokerError('RMQ-1040', '(cross-origin request)', {
    cure: 'A request with a session cookie needs `Sec-Fetch-Site: same-origin` or the Origin of this node; programs should use a token',
  });
}
