import * as z from 'zod';
import { file } from './forms.js';
import { host } from './hosts.js';
import type { Infer } from './infer.js';
import { faultsOfTlsFields, TLS_FIELDS } from './listener-schema.js';

/* The table [tls]. shared-tls.ts passes its values on to the listeners. */

export const TLS_SCHEMA = z.strictObject({
  host: host('listen', 'Address on which the listeners that require TLS listen; "0.0.0.0" or "::" accepts other machines'),
  cert: file('Server certificate and its chain (PEM file); it turns TLS on for all protocols and the dashboard'),
  key: TLS_FIELDS.key,
  sni: TLS_FIELDS.sni,
  version_min: TLS_FIELDS.version_min,
  version_max: TLS_FIELDS.version_max,
  ciphers: TLS_FIELDS.ciphers,
  verify: TLS_FIELDS.verify.describe('Whether clients of the four protocols present a certificate; the HTTP ports ask for none'),
  ca: TLS_FIELDS.ca,
  crl: TLS_FIELDS.crl,
  identity_from: TLS_FIELDS.identity_from,
  tenant_from: TLS_FIELDS.tenant_from,
});
export type SharedTlsSettings = Infer<typeof TLS_SCHEMA>;

export function faultsOfSharedTls(tls: SharedTlsSettings): (readonly [path: string, what: string])[] {
  if (tls.cert !== '' || tls.key !== '') return faultsOfTlsFields(tls).map(([key, what]) => [`tls.${key}`, what]);
  return Object.entries(TLS_SCHEMA.parse({}))
    .filter(([key, usual]) => JSON.stringify(Reflect.get(tls, key)) !== JSON.stringify(usual))
    .map(([key]) => [`tls.${key}`, 'requires tls.cert and tls.key']);
}
