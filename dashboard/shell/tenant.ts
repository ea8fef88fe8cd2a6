import { useEffect, useState } from 'preact/hooks';
import { chosenTenant, chooseTenant as keepTenant } from './operator.js';

/* The tenant selector in the top bar. Lists pass `useTenant()` as their `tenant` field; forms start with `ownTenant()`. */

const listeners = new Set<(tenant: string) => void>();

/** Returns the selected tenant, or '' for all tenants, and renders the component again when it changes. */
export function useTenant(): string {
  const [, setTenant] = useState('');
  useEffect(() => {
    listeners.add(setTenant);
    setTenant(chosenTenant());
    return () => listeners.delete(setTenant);
  }, []);
  return chosenTenant();
}

export function selectTenant(tenant: string): void {
  keepTenant(tenant);
  for (const listener of listeners) listener(tenant);
}
