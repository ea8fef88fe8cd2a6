import type { z } from 'zod';
import type { EVENTS_READ } from '../../src/admin/questions/events.js';
import type { Role } from '../../src/admin/questions/operators.js';
import type { AnswerOf, AnyQuestion, Done, HttpPlace } from '../../src/admin/questions/question.js';

/*
  The operations that pages can call, by name. Their types and their routes both come from the definitions in `MODULES`.
  This file never reaches a browser: bin/dashboard.js runs it during the build and replaces it with the value of `ROUTES`.
*/

const MODULES = await Promise.all([
  import('../../src/admin/questions/alarms.js'),
  import('../../src/admin/questions/amqp-access.js'),
  import('../../src/admin/questions/amqp-connections.js'),
  import('../../src/admin/questions/amqp-queues.js'),
  import('../../src/admin/questions/amqp-routing.js'),
  import('../../src/admin/questions/audit.js'),
  import('../../src/admin/questions/auth-sources.js'),
  import('../../src/admin/questions/backups.js'),
  import('../../src/admin/questions/bridges.js'),
  import('../../src/admin/questions/client-roles.js'),
  import('../../src/admin/questions/clients.js'),
  import('../../src/admin/questions/cluster-lanes.js'),
  import('../../src/admin/questions/cluster.js'),
  import('../../src/admin/questions/connectors.js'),
  import('../../src/admin/questions/consumers.js'),
  import('../../src/admin/questions/evacuation.js'),
  import('../../src/admin/questions/groups.js'),
  import('../../src/admin/questions/history.js'),
  import('../../src/admin/questions/message-explain.js'),
  import('../../src/admin/questions/mqtt-access-test.js'),
  import('../../src/admin/questions/mqtt-access.js'),
  import('../../src/admin/questions/mqtt-delayed.js'),
  import('../../src/admin/questions/mqtt-explain.js'),
  import('../../src/admin/questions/mqtt-follow.js'),
  import('../../src/admin/questions/mqtt-retained.js'),
  import('../../src/admin/questions/mqtt-rules.js'),
  import('../../src/admin/questions/mqtt-sessions.js'),
  import('../../src/admin/questions/mqtt-shared.js'),
  import('../../src/admin/questions/mqtt-slow.js'),
  import('../../src/admin/questions/mqtt-subscriptions.js'),
  import('../../src/admin/questions/mqtt-traces.js'),
  import('../../src/admin/questions/node.js'),
  import('../../src/admin/questions/operators.js'),
  import('../../src/admin/questions/overview.js'),
  import('../../src/admin/questions/rates.js'),
  import('../../src/admin/questions/remote-storage.js'),
  import('../../src/admin/questions/rule-tests.js'),
  import('../../src/admin/questions/schema-bindings.js'),
  import('../../src/admin/questions/schema-faults.js'),
  import('../../src/admin/questions/schemas.js'),
  import('../../src/admin/questions/secrets.js'),
  import('../../src/admin/questions/sink-explain.js'),
  import('../../src/admin/questions/sql-rules.js'),
  import('../../src/admin/questions/stream-records.js'),
  import('../../src/admin/questions/stream-storage.js'),
  import('../../src/admin/questions/streams.js'),
  import('../../src/admin/questions/tenant-usage.js'),
  import('../../src/admin/questions/topics.js'),
  import('../../src/admin/questions/transactions.js'),
]);

/** A module exports questions singly, or in sets such as `SINKS`, each of which has a `list`. */
type QuestionsIn<T> = T extends unknown ? QuestionsOf<T[keyof T]> : never;
type QuestionsOf<T> = T extends { asks: unknown } ? T : T extends { list: unknown } ? T[keyof T] : never;
type Questions = Extract<QuestionsIn<(typeof MODULES)[number]>, AnyQuestion>;

function questionsIn(exported: object): AnyQuestion[] {
  return Object.values(exported).flatMap((value) => (value.asks ? [value] : value.list ? questionsIn(value) : []));
}

export interface Operator {
  readonly name: string;
  readonly role: Role;
  /** Null for an operator of all tenants. */
  readonly tenant: string | null;
  /** All roles of a person who has several, the highest first. */
  readonly grants?: readonly Pick<Operator, 'role' | 'tenant'>[];
  /** Signed in by name and password, not by a token or link. */
  readonly hasPassword: boolean;
  /** Signed in at the identity provider. */
  readonly isSso: boolean;
  readonly endsAtMs: number;
}

export interface SsoProvider {
  readonly label: string;
  readonly dashboardUrl: string;
}

/** Routes that the HTTP port serves itself (admin/http), because they need the cookie or stream their response. */
interface PortOperations {
  'signed-in': { request: { quiet: boolean }; response: Operator | { role?: undefined } };
  'sign-in': { request: { name: string; password: string } | { token: string } | { key: string } | { oidc: string }; response: Operator };
  'sso-provider': { request: object; response: SsoProvider | { label?: undefined } };
  'sso-begin': { request: object; response: { url: string } };
  'sign-out': { request: object; response: object };
  'own-password': { request: { current: string; password: string }; response: Done };
  'event-stream': { request: z.input<typeof EVENTS_READ.asks>; response: never };
}

const PORT_ROUTES: Record<keyof PortOperations, HttpPlace> = {
  'signed-in': { method: 'GET', path: '/session' },
  'sign-in': { method: 'POST', path: '/session' },
  'sso-provider': { method: 'GET', path: '/session/oidc' },
  'sso-begin': { method: 'POST', path: '/session/oidc' },
  'sign-out': { method: 'DELETE', path: '/session' },
  'own-password': { method: 'PUT', path: '/session/password' },
  'event-stream': { method: 'GET', path: '/events' },
};

type QuestionOperations = { [Q in Questions as Q['name']]: { request: z.input<Q['asks']>; response: AnswerOf<Q> } };
export interface Operations extends QuestionOperations, PortOperations {}

export const ROUTES: Record<string, HttpPlace> = { ...PORT_ROUTES };
for (const { name, http } of MODULES.flatMap(questionsIn)) if (http !== null) ROUTES[name] = { method: http.method, path: http.path };
