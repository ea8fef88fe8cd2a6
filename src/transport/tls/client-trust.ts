import { createHash, type X509Certificate } from 'node:crypto';
import type { HandshakeFailure } from '../listener-events.js';
import type { ClientCredential, CredentialFault } from '../ports.js';
import { Authorities } from './authorities.js';
import { CertificateFields } from './certificate-fields.js';
import { type Issuer, IssuerChain, PinnedCertificate, UnknownChain } from './issuers.js';
import type { TlsMaterial, TlsRules } from './material.js';
import { parseDerCertificate } from './peer-certificate.js';

/** The most chains that a listener remembers on a shard. A fleet has a few. */
const CHAINS_MAX = 1024;
/** The most CA certificates that a client may send. Each can cost a verification on the shard's thread. */
const ISSUERS_MAX = 16;

const EXPIRED: CredentialFault = { isExpired: true, sentence: 'the client certificate has expired' };
const ISSUER_EXPIRED: CredentialFault = { isExpired: true, sentence: 'a CA certificate above the client certificate has expired' };
const REVOKED: CredentialFault = { isExpired: false, sentence: 'the client certificate was revoked' };
const KEY_REMOVED: CredentialFault = { isExpired: false, sentence: 'the pre-shared key was changed or removed' };

export interface TrustRules extends Pick<TlsRules, 'verify' | 'crlScope'> {
  readonly requiresKey: boolean;
}

/** The version of a listener's files with which a handshake is made. */
export interface TrustVersion {
  /** Null if the listener asks for no certificate. */
  readonly authorities: Authorities | null;
  readonly keys: ReadonlyMap<string, Uint8Array>;
  readonly requiresKey: boolean;
}

/** The certificate or pre-shared key identity that a client presented in a handshake that OpenSSL accepted. */
export interface Proof {
  readonly certificate: X509Certificate | null;
  /** The other certificates that came with it, as unverified DER. Null for a resumed session, whose ticket has only the client's own certificate. */
  readonly issuers: readonly Uint8Array[] | null;
  readonly pskIdentity: string;
}

export type TrustVerdict = { readonly failure: HandshakeFailure } | { readonly credential?: ClientCredential };

/**
 * Decides whether the certificates and pre-shared keys of one listener's clients are still valid. It outlives the listener's gate, which
 * a change of settings replaces, so that open connections are always judged by the newest files.
 */
export class ClientTrust {
  #current: TrustVersion = { authorities: null, keys: new Map(), requiresKey: false };
  /** The chains of full handshakes, by the issuer and a digest of the CA certificates that came with it. */
  readonly #chains: Map<string, IssuerChain> = new Map();
  /** The longest-lived chain of each issuer, by which resumed sessions are judged. */
  readonly #bestChains: Map<string, IssuerChain> = new Map();

  get current(): TrustVersion {
    return this.#current;
  }

  /** Returns the version that belongs to the handshakes which are made with this material. */
  setMaterial(material: TlsMaterial, { verify, crlScope, requiresKey }: TrustRules): TrustVersion {
    const known = this.#current.authorities;
    const isSame = known?.ca === material.ca && known.crl === material.crl && known.crlScope === crlScope;
    const authorities = verify === 'none' ? null : isSame ? known : new Authorities(material, crlScope);
    this.#current = { authorities, keys: material.preSharedKeys, requiresKey };
    return this.#current;
  }

  /** Judges a finished handshake. The files may have changed since it began, and OpenSSL does not judge a resumed session at all. */
  admit(begunWith: TrustVersion, { certificate, issuers, pskIdentity }: Proof, nowMs: number): TrustVerdict {
    const key = begunWith.keys.get(pskIdentity);
    if (key !== undefined) {
      const credential = new PreSharedKey(this, pskIdentity, key);
      return credential.faultAt() === null ? { credential } : { failure: { reason: 'pre-shared-key', detail: KEY_REMOVED.sentence } };
    }
    if (begunWith.requiresKey) return { failure: { reason: 'pre-shared-key', detail: 'the client used none, and psk_required is set' } };
    const { authorities } = begunWith;
    if (certificate === null || authorities === null) return {};
    if (issuers !== null && issuers.length > ISSUERS_MAX)
      return { failure: { reason: 'client-certificate', detail: `it came with more than ${ISSUERS_MAX} CA certificates` } };
    const fields = new CertificateFields(certificate);
    const issuer = this.#issuerOf(authorities, certificate, fields, issuers);
    const credential = new ClientCertificate(this, issuer, fields.serial, Date.parse(certificate.validTo));
    const detail = credential.faultAt(nowMs)?.sentence ?? faultOfLeafLists(authorities, issuer, fields, nowMs);
    return detail === null ? { credential } : { failure: { reason: 'client-certificate', detail } };
  }

  #issuerOf(authorities: Authorities, certificate: X509Certificate, fields: CertificateFields, issuers: Proof['issuers']): Issuer {
    const { fingerprint256 } = certificate;
    const isPinned = authorities.has(fingerprint256) && certificate.subject === certificate.issuer;
    if (isPinned) return new PinnedCertificate(fingerprint256, fields.issuerName);
    const { issuerKey } = fields;
    const best = issuers === null ? this.#bestChains.get(issuerKey) : undefined;
    if (best?.statusIn(authorities)) return best;
    // The issuer of a resumed session may stand in `ca`, and then no other certificate is needed.
    const chain = this.#learn(authorities, certificate, issuerKey, issuers ?? []);
    return chain.statusIn(authorities) === null ? new UnknownChain(authorities, fields.issuerName) : chain;
  }

  #learn(authorities: Authorities, certificate: X509Certificate, issuerKey: string, issuers: readonly Uint8Array[]): IssuerChain {
    const key = issuerKey + issuers.reduce((hash, der) => hash.update(der), createHash('sha256')).digest('base64');
    const known = this.#chains.get(key);
    if (known?.statusIn(authorities)) return known;
    if (this.#chains.size >= CHAINS_MAX) {
      this.#chains.clear();
      this.#bestChains.clear();
    }
    const chain = new IssuerChain(certificate, issuers.map(parseDerCertificate));
    const endOf = (one: IssuerChain | undefined): number => one?.statusIn(authorities)?.notAfterMs ?? 0;
    this.#chains.set(key, chain);
    if (endOf(chain) > endOf(this.#bestChains.get(issuerKey))) this.#bestChains.set(issuerKey, chain);
    return chain;
  }
}

/** With `crl_scope = "leaf"` OpenSSL has no lists, so its rule that the issuer needs a current one is applied here. */
function faultOfLeafLists(authorities: Authorities, issuer: Issuer, certificate: CertificateFields, nowMs: number): string | null {
  if (authorities.crlScope !== 'leaf' || authorities.crl === '') return null;
  const lists = issuer.statusIn(authorities)?.lists ?? [];
  if (lists.length === 0) return 'crl has no revocation list of its CA';
  const covering = lists.filter((list) => list.covers(certificate));
  if (covering.length === 0) return 'crl has only revocation lists of its CA that cover other certificates';
  return covering.some(({ notAfterMs }) => nowMs < notAfterMs) ? null : 'the revocation list of its CA has expired';
}

class ClientCertificate implements ClientCredential {
  readonly #trust: ClientTrust;
  readonly #issuer: Issuer;
  readonly #serial: string;
  readonly #notAfterMs: number;

  constructor(trust: ClientTrust, issuer: Issuer, serial: string, notAfterMs: number) {
    this.#trust = trust;
    this.#issuer = issuer;
    this.#serial = serial;
    this.#notAfterMs = notAfterMs;
  }

  faultAt(nowMs: number): CredentialFault | null {
    if (nowMs >= this.#notAfterMs) return EXPIRED;
    const { authorities } = this.#trust.current;
    if (authorities === null) return null;
    const status = this.#issuer.statusIn(authorities);
    if (status === null) return this.#issuer.fault;
    if (nowMs >= status.notAfterMs) return ISSUER_EXPIRED;
    for (const list of status.lists) if (list.revokes(this.#serial)) return REVOKED;
    return null;
  }
}

class PreSharedKey implements ClientCredential {
  readonly #trust: ClientTrust;
  readonly #identity: string;
  #key: Uint8Array;

  constructor(trust: ClientTrust, identity: string, key: Uint8Array) {
    this.#trust = trust;
    this.#identity = identity;
    this.#key = key;
  }

  faultAt(): CredentialFault | null {
    const key = this.#trust.current.keys.get(this.#identity);
    if (key === undefined || (key !== this.#key && Buffer.compare(key, this.#key) !== 0)) return KEY_REMOVED;
    this.#key = key; // The memory of the former file can be freed.
    return null;
  }
}
