import type { Logger } from '../../../base/logger.js';
import type { KeyPair } from '../../../transport/tls/material.js';
import { certificatesIn, revokedListsIn, type Validity } from '../../../transport/tls/validity.js';

/**
 * Things whose end an operator has to know:
 *
 *   certificate    shown by the listener
 *   chain          of an authority in between, shown with it
 *   authority      that signs certificates of clients, or of other nodes
 *   revoked-list   past its next update OpenSSL refuses every certificate of the authority
 */
export type TermKind = 'certificate' | 'chain' | 'authority' | 'revoked-list';

/** From when to when a certificate, or a list of revoked ones, is good. */
export interface CertificateTerm extends Validity {
  readonly kind: TermKind;
  /** Name in the settings: `mqtt.tls`, `grpc.tls`. */
  readonly listener: string;
  /** The name that a client asks for to get it (SNI); empty: the listener's own. */
  readonly host: string;
}

export interface ShownFiles extends KeyPair {
  readonly ca: string;
  readonly crl?: string;
  readonly byServerName?: readonly (KeyPair & { readonly host: string })[];
}

export function termsOf(listener: string, { cert, ca, crl = '', byServerName = [] }: ShownFiles): readonly CertificateTerm[] {
  const shown = [{ host: '', cert }, ...byServerName].flatMap((pair) =>
    certificatesIn(pair.cert).map(
      (validity, at) => ({ ...validity, listener, host: pair.host, kind: at === 0 ? 'certificate' : 'chain' }) as const,
    ),
  );
  const authorities = certificatesIn(ca).map((validity) => ({ ...validity, listener, host: '', kind: 'authority' }) as const);
  const lists = revokedListsIn(crl).map((validity) => ({ ...validity, listener, host: '', kind: 'revoked-list' }) as const);
  return [...shown, ...authorities, ...lists];
}

const OUTCOME: Readonly<Record<TermKind, string>> = {
  certificate: 'clients that verify it cannot connect',
  chain: 'clients that verify it cannot connect',
  authority: 'clients with a certificate from this CA are refused',
  'revoked-list': 'all clients with a certificate from its CA are refused, revoked or not',
};
const WHAT: Readonly<Record<TermKind, string>> = {
  certificate: 'a certificate',
  chain: 'a CA certificate in the chain',
  authority: 'a CA certificate',
  'revoked-list': 'a certificate revocation list',
};

/** In words, if it is not good now; null: it is. */
export function faultOfTerm({ kind, notBeforeMs, notAfterMs }: CertificateTerm, nowMs: number): string | null {
  if (notAfterMs <= nowMs) return `${WHAT[kind]} expired at ${new Date(notAfterMs).toISOString()}: ${OUTCOME[kind]}`;
  if (notBeforeMs > nowMs) return `${WHAT[kind]} is not valid before ${new Date(notBeforeMs).toISOString()}: until then ${OUTCOME[kind]}`;
  return null;
}

/** `mqtt.tls`, `mqtt.tls a.example`, `mqtt.tls authority "plant"`. */
export function subjectOf({ listener, host, kind, name }: CertificateTerm): string {
  if (kind !== 'certificate') return `${listener} ${kind} "${name}"`;
  return host === '' ? listener : `${listener} ${host}`;
}

/** What is not good now, in words: for `status`. */
export function faultsOfTerms(terms: readonly CertificateTerm[], nowMs: number): readonly string[] {
  return terms.flatMap((term) => {
    const fault = faultOfTerm(term, nowMs);
    return fault === null ? [] : [`${subjectOf(term)}: ${fault}`];
  });
}

/** Valid files with which every client is refused: OpenSSL would tell clients alone. */
export function warnOf(terms: readonly CertificateTerm[], nowMs: number, log: Logger): void {
  for (const term of terms) {
    const fault = faultOfTerm(term, nowMs);
    const { listener, host, name } = term;
    if (fault !== null) log.warn('tls.not-valid', fault, { listener, ...(host === '' ? {} : { host }), name });
  }
  const listed = new Set(terms.flatMap(({ kind, name }) => (kind === 'revoked-list' ? [name] : [])));
  for (const { kind, listener, name } of terms)
    if (kind === 'authority' && listed.size > 0 && !listed.has(name))
      log.warn('tls.no-list', 'crl has no revocation list for this CA: clients with a certificate from this CA are refused', {
        listener,
        name,
      });
}
