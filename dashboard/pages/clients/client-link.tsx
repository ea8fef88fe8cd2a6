import type { JSX } from 'preact';
import { ForeignText } from '../../parts/foreign-text.js';
import { linkTo } from '../../shell/route.js';

export interface ClientLinkProps {
  /** The protocol tells clients with the same ID apart. */
  readonly of: { readonly tenant: string; readonly clientId: string; readonly protocol?: string };
}

/** Links to the page of a client. It names the tenant unless that is the default one. */
export function ClientLink({ of: { tenant, clientId, protocol = '' } }: ClientLinkProps): JSX.Element {
  return (
    <a href={linkTo(['clients', tenant, clientId], { protocol })}>
      <TenantPrefix tenant={tenant} />
      <ForeignText of={clientId} lengthMax={60} />
    </a>
  );
}

export function TenantPrefix({ tenant }: { readonly tenant: string }): JSX.Element | null {
  if (tenant === 'default') return null;
  return (
    <span class="quiet">
      <ForeignText of={tenant} />
      {' / '}
    </span>
  );
}
