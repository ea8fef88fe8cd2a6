import { change, get } from '../api/ask.js';

/* Who is signed in. The server judges each request; what somebody may not do anyway is not offered. */

export interface Operator {
  readonly name: string;
  readonly role: 'viewer' | 'operator' | 'admin';
  /** Null: of all. */
  readonly tenant: string | null;
  /** Signed in by name and password, not by a token or link. */
  readonly hasPassword: boolean;
  readonly endsAtMs: number;
}

const TENANT_KEPT_AS = 'tenant';

let operator: Operator | null = null;

/** @returns null: nobody is. @throws Problem: the server has no answer. */
export async function findOperator(): Promise<Operator | null> {
  const answer = await get<Partial<Operator>>('/session', { quiet: true }); // Quiet: nobody is no fault, which browsers would report.
  operator = answer.role === undefined ? null : (answer as Operator);
  return operator;
}

/** By name and password, by a token, or by the key of a link that works once. @throws Problem. */
export async function signIn(by: { name: string; password: string } | { token: string } | { key: string }): Promise<Operator> {
  operator = await change<Operator>('POST', '/session', by);
  return operator;
}

export async function signOut(): Promise<void> {
  await change('DELETE', '/session');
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
