import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { BrokerError } from '../../base/errors.js';
import { makeRabbitHash, RABBIT_SALT_BYTES } from '../../base/rabbitmq-hashes.js';
import {
  AMQP_USER_DELETE,
  AMQP_USER_HASHES,
  AMQP_USER_LIST,
  AMQP_USER_PUT,
  PERMISSION_DELETE,
  PERMISSION_LIST,
  PERMISSION_PUT,
  type Saved,
  TOPIC_PERMISSION_DELETE,
  TOPIC_PERMISSION_LIST,
  TOPIC_PERMISSION_PUT,
  type UserInVhost,
  VHOST_DELETE,
  VHOST_LIST,
  VHOST_PUT,
  type VhostRow,
} from '../questions/amqp-access.js';
import { AMQP_QUEUE_LIST } from '../questions/amqp-queues.js';
import {
  type Json,
  LIMIT,
  limitsJson,
  PERMISSION_BODY,
  permissionJson,
  TOPIC_PERMISSION_BODY,
  topicPermissionJson,
  USER_BODY,
  USER_LIMITS,
  userJson,
  VHOST_BODY,
  VHOST_LIMITS,
  vhostJson,
} from './access-forms.js';
import { bodyOf, readAll, readVisible } from './requests.js';
import { badRequest, CREATED, type ManagementCall, type ManagementReply, type ManagementRoute, NO_CONTENT, notFound, ok } from './route.js';

/* Users, vhosts, permissions and limits. As in RabbitMQ, all of them are for administrators, but the lists of vhosts and their limits. */

const LIMIT_BODY = z.object({ value: LIMIT });
const BULK_BODY = z.object({ users: z.array(z.string().min(1).max(511)).max(10_000) });

function forAdministrators(method: ManagementRoute['method'], path: string, answer: ManagementRoute['answer']): ManagementRoute {
  return { method, path, needs: 'administrator', answer };
}

function saved({ isNew }: Saved): ManagementReply {
  return isNew ? CREATED : NO_CONTENT;
}

async function deleted(change: Promise<unknown>): Promise<ManagementReply> {
  await change;
  return NO_CONTENT;
}

function only<Row>(rows: readonly Row[]): Row {
  if (rows.length === 0) throw notFound();
  return rows[0];
}

function isMissing(error: unknown): boolean {
  return error instanceof BrokerError && error.code === 'RMQ-1023';
}

/** An empty part of a path would otherwise ask for all vhosts or all users. */
function named(name: string): string {
  if (name === '') throw notFound();
  return name;
}

/** The path calls the vhost `in`, because a PUT for one that does not exist is a bad request. */
function whoOf({ params }: ManagementCall): Partial<UserInVhost> {
  return {
    ...(params.in === undefined ? {} : { vhost: named(params.in) }),
    ...(params.user === undefined ? {} : { user: named(params.user) }),
  };
}

async function savedIfBothExist(change: Promise<Saved>): Promise<ManagementReply> {
  try {
    return saved(await change);
  } catch (error) {
    throw isMissing(error) ? badRequest('vhost_or_user_not_found') : error;
  }
}

function limitField<Field>(names: ReadonlyMap<string, Field>, { params }: ManagementCall): Field {
  const field = names.get(params.limit);
  if (field === undefined) throw badRequest(`Unrecognised limit ${params.limit}; the limits are ${[...names.keys()].join(' and ')}`);
  return field;
}

async function visibleVhosts({ ask, vhosts, params }: ManagementCall): Promise<VhostRow[]> {
  const visible = new Set(vhosts.map(({ name }) => name));
  return (await readAll(ask, VHOST_LIST, { name: params.vhost ?? '' })).filter(({ name }) => visible.has(name));
}

async function vhostStatuses(call: ManagementCall): Promise<Json[]> {
  const counts = new Map<string, readonly [ready: number, unacknowledged: number]>();
  // The vhosts are listed also while the queues are not available.
  const queues = await readVisible(call, AMQP_QUEUE_LIST).catch((error: unknown) => {
    if (error instanceof BrokerError) return null;
    throw error;
  });
  for (const { vhost, ready, unacknowledged } of queues ?? []) {
    const sums = counts.get(vhost) ?? [0, 0];
    counts.set(vhost, [sums[0] + (ready ?? 0), sums[1] + (unacknowledged ?? 0)]);
  }
  return (await visibleVhosts(call)).map((vhost) => {
    const [ready, unacknowledged] = counts.get(vhost.name) ?? [0, 0];
    const messages = { messages: ready + unacknowledged, messages_ready: ready, messages_unacknowledged: unacknowledged };
    return { ...vhostJson(vhost), tracing: false, protected_from_deletion: false, ...(queues === null ? {} : messages) };
  });
}

async function putVhost(call: ManagementCall): Promise<ManagementReply> {
  const { ask, user, params } = call;
  const { description, tags, ...rest } = bodyOf(call, VHOST_BODY);
  const result = await ask(VHOST_PUT, { ...rest, name: params.in, description: description ?? '', tags: tags ?? [] });
  // As in RabbitMQ, the user who creates a vhost may use it.
  if (result.isNew) await ask(PERMISSION_PUT, { vhost: params.in, user: user.name, configure: '.*', write: '.*', read: '.*' });
  return saved(result);
}

async function putUser(call: ManagementCall): Promise<ManagementReply> {
  const { ask, params } = call;
  const body = bodyOf(call, USER_BODY);
  const isBuiltIn = (await readAll(ask, AMQP_USER_LIST, { name: named(params.user) })).some((user) => user.isBuiltIn);
  // As in RabbitMQ, a user who is put without a password has none afterwards.
  const password = body.passwordHash === undefined && !isBuiltIn ? { password: '' } : {};
  return saved(await ask(AMQP_USER_PUT, { ...password, ...body, name: params.user }));
}

async function deleteUsers(call: ManagementCall): Promise<ManagementReply> {
  for (const name of bodyOf(call, BULK_BODY).users)
    await call.ask(AMQP_USER_DELETE, { name }).catch((error: unknown) => {
      if (!isMissing(error)) throw error;
    });
  return NO_CONTENT;
}

async function usersWithoutPermissions({ ask }: ManagementCall): Promise<ManagementReply> {
  const permitted = new Set((await readAll(ask, PERMISSION_LIST, {})).map(({ user }) => user));
  return ok((await readAll(ask, AMQP_USER_HASHES, {})).filter(({ name }) => !permitted.has(name)).map(userJson));
}

async function vhostLimits(call: ManagementCall): Promise<ManagementReply> {
  const rows = (await visibleVhosts(call)).map((vhost) => ({ vhost: vhost.name, value: limitsJson(VHOST_LIMITS, vhost) }));
  return ok(rows.filter(({ value }) => Object.keys(value).length > 0));
}

async function userLimits(call: ManagementCall): Promise<ManagementReply> {
  const { user: name = '' } = whoOf(call);
  const users = await readAll(call.ask, AMQP_USER_LIST, { name });
  if (name !== '') only(users);
  const rows = users.map((user) => ({ user: user.name, value: limitsJson(USER_LIMITS, user) }));
  return ok(rows.filter(({ value }) => Object.keys(value).length > 0));
}

function setVhostLimit(call: ManagementCall, limit: number): Promise<ManagementReply> {
  return deleted(call.ask(VHOST_PUT, { name: call.params.vhost, [limitField(VHOST_LIMITS, call)]: limit }));
}

function setUserLimit(call: ManagementCall, limit: number): Promise<ManagementReply> {
  return deleted(call.ask(AMQP_USER_PUT, { name: call.params.user, mustExist: true, [limitField(USER_LIMITS, call)]: limit }));
}

async function permissions(call: ManagementCall): Promise<Json[]> {
  return (await readAll(call.ask, PERMISSION_LIST, whoOf(call))).map(permissionJson);
}

async function topicPermissions(call: ManagementCall): Promise<Json[]> {
  return (await readAll(call.ask, TOPIC_PERMISSION_LIST, whoOf(call))).map(topicPermissionJson);
}

const PERMISSION_ROUTES: readonly ManagementRoute[] = [
  ...['', '/vhosts/:in', '/users/:user'].flatMap((owner) => [
    forAdministrators('GET', `${owner}/permissions`, async (call) => ok(await permissions(call))),
    forAdministrators('GET', `${owner}/topic-permissions`, async (call) => ok(await topicPermissions(call))),
  ]),
  forAdministrators('GET', '/permissions/:in/:user', async (call) => ok(only(await permissions(call)))),
  forAdministrators('PUT', '/permissions/:in/:user', (call) =>
    savedIfBothExist(call.ask(PERMISSION_PUT, { ...whoOf(call), ...bodyOf(call, PERMISSION_BODY) })),
  ),
  forAdministrators('DELETE', '/permissions/:in/:user', (call) => deleted(call.ask(PERMISSION_DELETE, whoOf(call)))),
  forAdministrators('GET', '/topic-permissions/:in/:user', async (call) => {
    const rows = await topicPermissions(call);
    only(rows);
    return ok(rows);
  }),
  forAdministrators('PUT', '/topic-permissions/:in/:user', (call) =>
    savedIfBothExist(call.ask(TOPIC_PERMISSION_PUT, { ...whoOf(call), ...bodyOf(call, TOPIC_PERMISSION_BODY) })),
  ),
  ...['', '/:exchange'].map((rest) =>
    forAdministrators('DELETE', `/topic-permissions/:in/:user${rest}`, (call) =>
      deleted(call.ask(TOPIC_PERMISSION_DELETE, { ...whoOf(call), exchange: call.params.exchange ?? null })),
    ),
  ),
];

export const ACCESS_ROUTES: readonly ManagementRoute[] = [
  {
    method: 'GET',
    path: '/whoami',
    needs: 'management',
    answer: async ({ user: { name, tags } }) => ok({ name, tags, is_internal_user: true }),
  },
  forAdministrators('GET', '/auth/hash_password/:password', async ({ params }) =>
    ok({ ok: makeRabbitHash('sha256', randomBytes(RABBIT_SALT_BYTES), params.password) }),
  ),
  { method: 'GET', path: '/vhosts', needs: 'management', answer: async (call) => ok(await vhostStatuses(call)) },
  forAdministrators('GET', '/vhosts/:in', async (call) =>
    ok(only(await vhostStatuses({ ...call, vhosts: call.vhosts.filter(({ name }) => name === call.params.in) }))),
  ),
  forAdministrators('PUT', '/vhosts/:in', putVhost),
  forAdministrators('DELETE', '/vhosts/:in', ({ ask, params }) => deleted(ask(VHOST_DELETE, { name: params.in }))),
  forAdministrators('GET', '/users', async ({ ask }) => ok((await readAll(ask, AMQP_USER_HASHES, {})).map(userJson))),
  forAdministrators('GET', '/users/without-permissions', usersWithoutPermissions),
  forAdministrators('POST', '/users/bulk-delete', deleteUsers),
  forAdministrators('GET', '/users/:user', async ({ ask, params }) =>
    ok(userJson(only(await readAll(ask, AMQP_USER_HASHES, { name: named(params.user) })))),
  ),
  forAdministrators('PUT', '/users/:user', putUser),
  forAdministrators('DELETE', '/users/:user', ({ ask, params }) => deleted(ask(AMQP_USER_DELETE, { name: params.user }))),
  ...PERMISSION_ROUTES,
  { method: 'GET', path: '/vhost-limits', needs: 'management', answer: vhostLimits },
  { method: 'GET', path: '/vhost-limits/:vhost', needs: 'management', answer: vhostLimits },
  forAdministrators('PUT', '/vhost-limits/:vhost/:limit', async (call) => await setVhostLimit(call, bodyOf(call, LIMIT_BODY).value)),
  forAdministrators('DELETE', '/vhost-limits/:vhost/:limit', async (call) => await setVhostLimit(call, -1)),
  forAdministrators('GET', '/user-limits', userLimits),
  forAdministrators('GET', '/user-limits/:user', userLimits),
  forAdministrators('PUT', '/user-limits/:user/:limit', async (call) => await setUserLimit(call, bodyOf(call, LIMIT_BODY).value)),
  forAdministrators('DELETE', '/user-limits/:user/:limit', async (call) => await setUserLimit(call, -1)),
];
