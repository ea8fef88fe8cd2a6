import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { FastifyInstance } from 'fastify';
import { managementRoutes } from '../../../src/admin/amqp/app.js';
import type { ManagedNode } from '../../../src/admin/amqp/managed-node.js';
import { AccessToken } from '../../../src/admin/http/access-token.js';
import { openAdminApp } from '../../../src/admin/http/app.js';
import { type FieldSchema, routesOf } from '../../../src/admin/http/question-routes.js';
import { SILENT_LOGGER } from '../../../src/base/logger.js';
import { QUESTIONS } from '../../../src/runtime/operations/operators/answers/all-answers.js';
import { CONFLUENT_ROUTES } from '../../../src/schemas/registry/confluent-routes.js';
import { memorySessions, StubAccess } from '../http/stub-access.js';
import { NAME } from './inputs.js';

/* The routes of both HTTP ports, from the product's own lists, so that a new route is fuzzed without a change here. */

const MIB = 2 ** 20;

export type Fields = Readonly<Record<string, unknown>>;

export interface HttpRoute {
  readonly listener: 'http' | 'amqp.management';
  readonly method: string;
  /** Parameters are written `:name`. */
  readonly path: string;
  readonly bodyBytesMax: number;
  /** A plausible body or query. An optional field is undefined. */
  readonly fields: Fields;
}

const optional = (names: string): Fields => Object.fromEntries(names.split(' ').map((name) => [name, undefined]));

const SAMPLES: Fields = { sql: `SELECT * FROM "${NAME}"`, schema: '"string"', password: 'a long password', vhost: '/' };
const MANAGEMENT_QUERY = { ...optional('columns sort name page_size'), page: 1, use_regex: true };
/** The first pattern that matches a path gives its body. */
const MANAGEMENT_BODIES: readonly (readonly [RegExp, Fields])[] = [
  [/publish$/, { routing_key: NAME, properties: {}, payload: NAME, payload_encoding: 'string' }],
  [/get$/, { count: 1, ackmode: 'ack_requeue_false', encoding: 'auto', truncate: 100 }],
  [/definitions/, { ...optional('users vhosts permissions parameters policies exchanges bindings'), queues: [] }],
  [/policies/, { pattern: NAME, definition: { 'max-length': 9 }, priority: 0, 'apply-to': 'all' }],
  [/permissions/, { configure: '.*', write: '.*', read: '.*', exchange: NAME }],
  [/users|vhosts/, { ...optional('users description'), password_hash: '', tags: '' }],
  [/limits|parameters/, { value: 1000 }],
  [/./, optional('arguments routing_key type durable')],
];
const REGISTRY_BODY = { schema: SAMPLES.schema, schemaType: 'AVRO', references: [], compatibility: 'NONE', mode: 'READWRITE' };

export function hasBody(method: string): boolean {
  return method === 'POST' || method === 'PUT';
}

/** Deletions come last, so that the other routes find something to work on. */
export async function httpRoutes(): Promise<HttpRoute[]> {
  const management = managementRoutes({} as ManagedNode).map(
    ({ method, path }): HttpRoute => ({
      listener: 'amqp.management',
      method,
      path: `/api${path}`,
      bodyBytesMax: /publish$|definitions/.test(path) ? 20 * MIB : MIB,
      fields: hasBody(method) ? (MANAGEMENT_BODIES.find(([pattern]) => pattern.test(path))?.[1] ?? {}) : MANAGEMENT_QUERY,
    }),
  );
  const registry = CONFLUENT_ROUTES.map(
    ({ method, parts }): HttpRoute => ({
      listener: 'http',
      method,
      path: `/registry/${parts.join('/')}`,
      bodyBytesMax: MIB / 2,
      fields: hasBody(method) ? REGISTRY_BODY : optional('subjectPrefix offset limit format'),
    }),
  );
  const routes = [...management, ...registry, ...(await adminRoutes())];
  return routes.sort((left, right) => Number(left.method === 'DELETE') - Number(right.method === 'DELETE'));
}

/** Fastify announces each new instance, which lets a hook see every route that the app adds. */
async function adminRoutes(): Promise<HttpRoute[]> {
  const routes: HttpRoute[] = [];
  const questions = routesOf(QUESTIONS);
  const add = (method: string, path: string): void => {
    const question = questions.find(({ http, url }) => http.method === method && url === path);
    const samples = Object.entries(question?.fields ?? {})
      .filter(([name]) => !path.includes(`:${name}`))
      .map(([name, schema]) => [name, question?.required.includes(name) ? (SAMPLES[name] ?? sampleOf(schema)) : undefined]);
    const fields = question === undefined ? optional('name key after verbose') : Object.fromEntries(samples);
    routes.push({
      listener: 'http',
      method,
      path: path.replace('*', ':rest'),
      bodyBytesMax: question === undefined ? MIB : 4 * MIB,
      fields,
    });
  };
  const onInstance = (message: unknown): void => {
    (message as { fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url }) => {
      for (const one of [method].flat()) if (one !== 'HEAD') add(one, url);
    });
  };
  subscribe('fastify.initialization', onInstance);
  const { fastify: app } = await openAdminApp({
    access: Object.assign(new StubAccess(), { questions: async () => QUESTIONS }),
    token: new AccessToken(NAME),
    metrics: 'nobody',
    isBehindProxy: false,
    sessions: memorySessions(),
    log: SILENT_LOGGER,
    server: null,
  });
  unsubscribe('fastify.initialization', onInstance);
  await app.close();
  return routes;
}

function sampleOf(schema: FieldSchema): unknown {
  const byType: Fields = { integer: 1, number: 1, boolean: false, array: [NAME], object: {} };
  return schema.enum?.[0] ?? byType[String(schema.type)] ?? NAME;
}
