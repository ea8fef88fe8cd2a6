import { BrokerError } from '../../base/errors.js';
import { patternOfTenant } from '../../base/tenant-patterns.js';
import type { Role } from '../questions/operators.js';
import { type AnyQuestion, takesTenantPattern } from '../questions/question.js';
import type { Caller } from './callers.js';

/*
  What callers need to make a request. For a question its name and method say it:

    GET and a name that ends in a word of looking        viewer
    what ACTIONS names                                   operator
    all else, so also what is new                        admin

  An operator of one tenant gets his own where a question has a field `tenant`. Where it has none he is refused, unless it is in TELLS_NO_ROWS.
*/

export interface Need {
  readonly role: Role;
  /** own: of a caller that has one tenant it is asked for that. any: it tells nothing of others. none: such callers are refused. */
  readonly tenant: 'own' | 'any' | 'none';
  /** The answer reads the field `tenant` as a pattern. */
  readonly isTenantPattern?: boolean;
}

/** Routes that say nothing. */
export const ADMIN_OF_ALL: Need = { role: 'admin', tenant: 'none' };

const RANKS: Readonly<Record<Role, number>> = { viewer: 0, operator: 1, admin: 2 };
const LOOKS = /(?:^|-)(?:list|show|explain|test|read|status|overview|rates|lanes)$/;

/** What is done to clients and messages every day. */
const ACTIONS: ReadonlySet<string> = new Set([
  ...['mqtt-client-disconnect', 'mqtt-session-delete', 'mqtt-subscription-add', 'mqtt-subscription-remove'],
  ...['mqtt-publish', 'mqtt-follow', 'mqtt-retained-delete', 'mqtt-retained-clear', 'mqtt-delayed-cancel', 'mqtt-delayed-clear'],
  ...['mqtt-ban-put', 'mqtt-ban-delete', 'mqtt-trace-start', 'mqtt-trace-stop', 'mqtt-trace-delete', 'group-reset'],
  'client-disconnect',
  'follow',
  'stream-produce',
  'amqp-publish',
  'amqp-take',
  'amqp-queue-purge',
  'amqp-connection-close',
  ...['sink-pause', 'sink-resume', 'sink-retry', 'source-pause', 'source-resume', 'rule-test'],
]);
/** Whom it is about is nobody's business but an admin's. */
const LOOKS_OF_ADMINS: ReadonlySet<string> = new Set(['operator-list', 'token-list', 'secret-list']);
/** Their answers must know that the caller is restricted to one tenant. */
const CONFINED = /^(?:mqtt-user-put|secret-set|(?:sink|source)-(?:create|update|test))$/;

/** Without a field `tenant`, and without anything of a single client, topic or tenant. */
const TELLS_NO_ROWS: ReadonlySet<string> = new Set(['overview', 'rates', 'sink-type-list', 'source-type-list']);
/** Their field `tenant` is part of what they write, or does not keep others out. */
const OF_ALL_TENANTS: ReadonlySet<string> = new Set([
  'operator-add',
  'operator-change',
  'token-add',
  'mqtt-trace-start',
  'auth-source-test',
  'storage-status',
  'storage-upload',
  'storage-evict',
  'storage-verify',
]);
/** Of the default tenant, and has the retained messages of all. */
const RETAINED_STREAM = 'mqtt.retained';

export function needOf(question: AnyQuestion, hasTenant: boolean): Need {
  const { name, http } = question;
  const isLook = http?.method === 'GET' && LOOKS.test(name) && !LOOKS_OF_ADMINS.has(name);
  return {
    role: isLook ? 'viewer' : ACTIONS.has(name) ? 'operator' : 'admin',
    tenant: TELLS_NO_ROWS.has(name) ? 'any' : hasTenant && !OF_ALL_TENANTS.has(name) ? 'own' : 'none',
    isTenantPattern: takesTenantPattern(question),
  };
}

/** @throws BrokerError RMQ-1040. */
export function checkNeed({ role, tenant }: Need, caller: Caller): void {
  if (RANKS[caller.role] < RANKS[role])
    throw new BrokerError('RMQ-1040', `(this needs the role ${role}, and ${caller.name} has the role ${caller.role})`, {
      cure: `Sign in as an operator with the role ${role}, or ask an admin for it`,
    });
  if (caller.tenant !== null && tenant === 'none') throw aboutAll(role, caller);
}

function aboutAll(role: Role, { name, tenant }: Caller): BrokerError {
  return new BrokerError('RMQ-1040', `(this request covers all tenants, and ${name} is restricted to tenant "${tenant}")`, {
    cure: `Sign in as an operator without a tenant restriction and with the role ${role}`,
  });
}

/** What is asked, of the caller's tenant. @throws BrokerError RMQ-1040 if he names another. */
export function askOfCaller(question: string, ask: object, need: Need, caller: Caller): object {
  const { tenant, name } = caller;
  if (tenant === null || need.tenant !== 'own') return ask;
  const isAboutStream = question.startsWith('stream-') || ('kind' in ask && ask.kind === 'stream');
  const namesRetained =
    (isAboutStream && 'name' in ask && ask.name === RETAINED_STREAM) || ('stream' in ask && ask.stream === RETAINED_STREAM);
  if (namesRetained) throw aboutAll(need.role, caller);
  const wanted = 'tenant' in ask ? ask.tenant : undefined;
  if (wanted !== undefined && wanted !== '' && wanted !== tenant)
    throw new BrokerError('RMQ-1040', `(${name} is restricted to tenant "${tenant}", and the request names another tenant)`, {
      cure: 'Omit the tenant, or sign in as an operator without a tenant restriction',
    });
  const confined = CONFINED.test(question) ? { isConfined: true } : {};
  return { ...ask, ...confined, tenant: need.isTenantPattern ? patternOfTenant(tenant) : tenant };
}
