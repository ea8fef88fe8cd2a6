import type { NodeSample } from '../../../admin/ports.js';
import type { CertificateTerm, TermKind } from './certificate-terms.js';

/** When each certificate and each list of revoked ones ends, for `/metrics`. What has no end is left out. */
export function certificateSamples(terms: readonly CertificateTerm[]): NodeSample[] {
  return [
    {
      name: 'robustmq_cert_expiry_timestamp_seconds',
      kind: 'gauge',
      help: 'Expiry of the certificate of a listener, as Unix time; host is the SNI name, or empty for the default certificate',
      samples: terms.flatMap(({ kind, listener, host, notAfterMs }) =>
        kind === 'certificate' ? [[{ listener, host }, notAfterMs / 1000] as const] : [],
      ),
    },
    byName(terms, ['authority', 'chain'], 'robustmq_ca_expiry_timestamp_seconds', 'Expiry of a CA certificate, as Unix time'),
    byName(
      terms,
      ['revoked-list'],
      'robustmq_crl_expiry_timestamp_seconds',
      'Next update of a certificate revocation list, as Unix time; after it, all certificates of that CA are refused',
    ),
  ];
}

/** The one that ends first, of several with one name. */
function byName(terms: readonly CertificateTerm[], kinds: readonly TermKind[], name: string, help: string): NodeSample {
  const ends = new Map<string, readonly [{ readonly listener: string; readonly name: string }, number]>();
  for (const { kind, listener, name: whose, notAfterMs } of terms) {
    const key = JSON.stringify([listener, whose]);
    if (!kinds.includes(kind) || !Number.isFinite(notAfterMs) || notAfterMs / 1000 >= (ends.get(key)?.[1] ?? Infinity)) continue;
    ends.set(key, [{ listener, name: whose }, notAfterMs / 1000]);
  }
  return { name, kind: 'gauge', help, samples: [...ends.values()] };
}
