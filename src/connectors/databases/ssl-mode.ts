import { type NodeTlsOptions, type TlsOptions, tlsOptionsFor } from '../options/tls.js';

/* PostgreSQL's `sslmode` and MySQL's `ssl-mode`, with the meaning that their own clients give them. */

export type SslMode = 'disable' | 'prefer' | 'require' | 'verify-ca' | 'verify-full';

/** The mode takes the place of `tls_verify`. */
export type Certificates = Omit<TlsOptions, 'tls_verify'>;

const SPELLINGS: readonly (readonly [SslMode, ...string[]])[] = [
  ['disable', 'disabled', 'false'],
  ['prefer', 'preferred', 'allow'],
  ['require', 'required', 'no-verify'],
  ['verify-ca'],
  ['verify-full', 'verify-identity', 'true'],
];

export function sslModeOf(word: string | undefined, { tls_ca, tls_cert, tls_key }: Certificates): SslMode {
  const hasCertificates = tls_ca !== '' || tls_cert !== '' || tls_key !== '';
  if (word === undefined) return hasCertificates ? 'verify-full' : 'prefer';
  const mode = SPELLINGS.find((words) => words.includes(word.toLowerCase().replace('_', '-')))?.[0];
  if (mode === undefined) throw new Error(`The SSL mode "${word}" is unknown. Use ${SPELLINGS.map(([name]) => name).join(', ')}.`);
  if (mode === 'verify-ca' && tls_ca === '') throw new Error('The SSL mode verify-ca needs the option tls_ca.');
  if (!hasCertificates || mode === 'verify-full') return mode;
  if (mode === 'disable') throw new Error('The URL disables TLS, but the options have certificates.');
  return tls_ca === '' ? 'require' : 'verify-ca';
}

export function tlsOfMode(mode: SslMode, host: string, certificates: Certificates): NodeTlsOptions {
  const tls = tlsOptionsFor(host, { ...certificates, tls_verify: mode === 'verify-ca' || mode === 'verify-full' });
  return mode === 'verify-full' ? tls : { ...tls, checkServerIdentity: () => undefined };
}

export function notesOfMode(mode: SslMode): string[] {
  if (mode === 'disable') return ['The connection is not encrypted.'];
  return mode.startsWith('verify') ? [] : ["The server's certificate is not verified. Add sslmode=verify-full to the URL to verify it."];
}
