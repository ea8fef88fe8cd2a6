import { ask } from '../api/ask.js';
import type { FieldsOf } from '../api/fields.js';
import type { Operator } from '../api/operations.js';
import { takeArrival } from './single-sign-on.js';

/* Who is signed in. The server judges each request; what somebody may not do anyway is not offered. */

const TENANT_KEPT_AS = 'tenant';

let operator: Operator | null = null;

/** @returns null: nobody is. @throws Problem: the server has no answer. */
export async function findOperator(): Promise<Operator | null> {
  const answer = await ask('signed-in', { quiet: true }); // With `quiet`, a missing session is not an error in the console.
  operator = answer.role === undefined ? null : answer;
  if (operator !== null) takeArrival(); // There is no need to sign in, and it must not happen after signing out.
  return operator;
}

/** By name and password, by a token, or by the key of a link that works once. @throws Problem. */
export async function signIn(by: FieldsOf<'sign-in'>): Promise<Operator> {
  operator = await ask('sign-in', by);
  return operator;
}

export async function signOut(): Promise<void> {
  await ask('sign-out', {});
  operator = null;
}

export function mayChange(): boolean {
  return operator !== null && operator.role !== 'viewer';
}

/** Whoever is of one tenant sees nothing that is about all. */
export function isOfAll(): boolean {
  return operator?.tenant === null;
}

export function isAdmin(): boolean {
  return operator?.role === 'admin';
}

/** The operator's own tenant, or else the one in the tenant selector; '' means all. Components use `useTenant`. */
export function chosenTenant(): string {
  return operator?.tenant ?? sessionStorage.getItem(TENANT_KEPT_AS) ?? '';
}

export function chooseTenant(tenant: string): void {
  sessionStorage.setItem(TENANT_KEPT_AS, tenant);
}

/** The tenant that forms begin with. */
export function ownTenant(): string {
  return chosenTenant() || 'default';
}
