import type { JSX } from 'preact';
import { ForeignText } from '../../parts/foreign-text.js';
import { linkTo } from '../../shell/route.js';
import { TenantPrefix } from '../clients/client-link.js';

export interface NameLinkProps {
  readonly tenant: string;
  readonly name: string;
  /** Puts the tenant before the name, unless it is the default one. */
  readonly showsTenant?: boolean;
}

export function StreamLink(props: NameLinkProps): JSX.Element {
  return <NameLink {...props} link={linkTo(['streams', props.tenant, props.name])} />;
}

export function GroupLink(props: NameLinkProps): JSX.Element {
  return <NameLink {...props} link={linkTo(['consumers', props.tenant, props.name])} />;
}

export function NameLink({ tenant, name, showsTenant = false, link }: NameLinkProps & { readonly link: string }): JSX.Element {
  return (
    <a href={link}>
      {showsTenant && <TenantPrefix tenant={tenant} />}
      <ForeignText of={name} lengthMax={80} />
    </a>
  );
}
