import { DEFAULT_TENANT } from './tenant-names.js';

/*
  A virtual host is a tenant. The name of a vhost is free text, and that of a tenant must not contain /, + or #, or end with $. These
  characters are percent-encoded, so that each name of one kind has exactly one of the other:

    vhost      /          acme     my vhost     /prod      a%2Fb      default
    tenant     default    acme     my vhost     %2Fprod    a%252Fb    %2F
*/

export const DEFAULT_VHOST = '/';

/** The tenant that `/` would be if it were not the default one. The vhost `default` takes its place. */
const SPARE_TENANT = '%2F';
const TO_ENCODE = /[/+#]|\$$|%(?=(?:25)*(?:2F|2B|23|24$))/g;
const TO_DECODE = /%(?:2F|2B|23|24$|25(?=(?:25)*(?:2F|2B|23|24$)))/g;

export function tenantOfVhost(vhost: string): string {
  if (vhost === DEFAULT_VHOST) return DEFAULT_TENANT;
  return vhost === DEFAULT_TENANT ? SPARE_TENANT : vhost.replace(TO_ENCODE, (character) => encodeURIComponent(character));
}

export function vhostOfTenant(tenant: string): string {
  if (tenant === DEFAULT_TENANT) return DEFAULT_VHOST;
  return tenant === SPARE_TENANT ? DEFAULT_TENANT : tenant.replace(TO_DECODE, (encoded) => decodeURIComponent(encoded));
}
