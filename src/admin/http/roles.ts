import type { IncomingHttpHeaders } from 'node:http';
import * as z from 'zod';
import { BrokerError } from '../../base/errors.js';
import { patternOfTenant } from '../../base/tenant-patterns.js';
import type { Role } from '../questions/operators.js';
import { type AnyQuestion, type Need, takesTenantPattern } from '../questions/question.js';
import type { Caller } from './callers.js';

/* Enforces the role and the tenant scope that a question or another route declares. */

/** The default for a route that declares nothing. */
export const ADMIN_OF_ALL: Need = { role: 'admin', tenantScope: 'none' };

const RANKS: Readonly<Record<Role, number>> = { viewer: 0, operator: 1, admin: 2 };
/** This stream belongs to the default tenant, but holds the retained messages of all tenants. */
const RETAINED_STREAM = 'mqtt.retained';
/** The tenant that the dashboard has selected, escaped as a part of a URL, or `*` for all. It only chooses among the caller's own roles. */
const SELECTED_TENANT_HEADER = 'robustmq-tenant';

/**
 * Runs the checks of a request with each role of the caller until one passes, so that a further role takes no right away. A request
 * never combines the role of one grant with the tenant of another. The role for all tenants is tried first, because it shows the most.
 * @throws BrokerError, the refusal of the highest role.
 */
export function withAnyGrant<R>(caller: Caller, check: (caller: Caller) => R): R {
  for (const grant of caller.grants?.toSorted((a, b) => Number(a.tenant !== null) - Number(b.tenant !== null)) ?? []) {
    try {
      return check({ ...caller, ...grant });
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
    }
  }
  return check(caller);
}

/**
 * Checks an operation, and returns its request for the tenant in which the caller acts. If the request names no tenant, the choice does
 * not depend on the role that the operation needs: otherwise one URL could read a stream of one tenant and delete that of another.
 * @throws BrokerError RMQ-1040.
 */
export function permittedAsk(question: AnyQuestion, ask: object, caller: Caller, headers: IncomingHttpHeaders): object {
  const check = (acting: Caller): object => {
    checkNeed(question, acting);
    return askOfCaller(question, ask, acting);
  };
  const namesTenant = 'tenant' in ask && ask.tenant !== undefined && ask.tenant !== '';
  return namesTenant || question.tenantScope !== 'own' ? withAnyGrant(caller, check) : check(inSelectedTenant(caller, headers));
}

function inSelectedTenant(caller: Caller, headers: IncomingHttpHeaders): Caller {
  const selected = headers[SELECTED_TENANT_HEADER];
  if (selected === undefined || selected === '') return caller;
  const grants = caller.grants ?? [caller];
  const grant = grants.find(({ tenant }) => tenant === null || (selected !== '*' && encodeURIComponent(tenant) === selected));
  if (grant !== undefined) return { ...caller, role: grant.role, tenant: grant.tenant };
  throw new BrokerError('RMQ-1040', `(${caller.name} has no role in the selected tenant)`, { cure: 'Reload the page' });
}

/** Whether one of the caller's roles covers all tenants. */
export function seesAllTenants(caller: Caller | null): boolean {
  return caller !== null && (caller.grants ?? [caller]).some(({ tenant }) => tenant === null);
}

/** @throws BrokerError RMQ-1040. */
export function checkNeed({ role, tenantScope }: Need, caller: Caller): void {
  if (RANKS[caller.role] < RANKS[role])
    throw new BrokerError('RMQ-1040', `(this needs the role ${role}, and ${caller.name} has the role ${caller.role})`, {
      cure: `Sign in as an operator with the role ${role}, or ask an admin for it`,
    });
  if (caller.tenant !== null && tenantScope === 'none') throw aboutAll(role, caller);
}

function aboutAll(role: Role, { name, tenant }: Caller): BrokerError {
  return new BrokerError('RMQ-1040', `(this request covers all tenants, and ${name} is restricted to tenant "${tenant}")`, {
    cure: `Sign in as an operator without a tenant restriction and with the role ${role}`,
  });
}

/** Restricts a request to the caller's tenant. @throws BrokerError RMQ-1040 if it reaches into another tenant. */
export function askOfCaller(question: AnyQuestion, ask: object, caller: Caller): object {
  const { tenant, name } = caller;
  const { role, tenantScope, asks, streamField = 'stream' } = question;
  if (tenant === null || tenantScope !== 'own') return ask;
  // A request about several kinds of object names a stream as `{ kind: 'stream', name }`.
  const namesRetained = 'kind' in ask && ask.kind === 'stream' && 'name' in ask && ask.name === RETAINED_STREAM;
  if (namesRetained || Reflect.get(ask, streamField) === RETAINED_STREAM) throw aboutAll(role, caller);
  const wanted = 'tenant' in ask ? ask.tenant : undefined;
  if (wanted !== undefined && wanted !== '' && wanted !== tenant)
    throw new BrokerError('RMQ-1040', `(${name} is restricted to tenant "${tenant}", and the request names another tenant)`, {
      cure: 'Omit the tenant, or sign in as an operator without a tenant restriction',
    });
  const confined = asks instanceof z.ZodObject && 'isConfined' in asks.shape ? { isConfined: true } : {};
  return { ...ask, ...confined, tenant: takesTenantPattern(question) ? patternOfTenant(tenant) : tenant };
}
