import { constants } from 'node:crypto';
import { createSecureContext, DEFAULT_CIPHERS, type SecureContext, type SecureContextOptions } from 'node:tls';
import { blocksOf } from '../../base/pem-file.js';
import { withOpenSslNames } from './ciphers.js';

export type TlsVersion = '1.2' | '1.3';

export const TICKET_KEYS_BYTES = 48;
/**
 * The longest that TLS 1.3 allows. A device gets its ticket when it connects, so OpenSSL's two hours would be over long before the next
 * restart. native-bindings/src/tls-context.cc has the same value.
 */
export const TICKET_LIFETIME_SECONDS: number = 7 * 24 * 3600;

/** A certificate with its chain, and its private key: PEM. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

/** What the files of a TLS listener hold. It crosses from main, which reads files, to the shards, which shake hands. */
export interface TlsMaterial extends KeyPair {
  /** PEM; empty: no certificates of clients are asked for. */
  readonly ca: string;
  /** PEM, one list of revoked certificates for each authority; empty: nothing is revoked. */
  readonly crl: string;
  /** By name in lower case; `*.example` stands for one label. */
  readonly byServerName: readonly (KeyPair & { readonly host: string })[];
  /** Keys of clients that show no certificate, by their identity. Empty: TLS with pre-shared keys is not offered. */
  readonly preSharedKeys: ReadonlyMap<string, Uint8Array>;
  /** The same on every shard, so a client that comes back resumes on any of them. They change with the files, and once a week. */
  readonly ticketKeys: Uint8Array;
}

/** What the settings say of a TLS listener. */
export interface TlsRules {
  readonly verify: 'none' | 'optional' | 'required';
  readonly versionMin: TlsVersion;
  readonly versionMax: TlsVersion;
  /** OpenSSL's notation or IANA names; empty: Node's choice. */
  readonly ciphers: string;
  /** `leaf`: OpenSSL gets no revocation lists, and ClientTrust applies them to the client's own certificate alone. */
  readonly crlScope: 'chain' | 'leaf';
  /** The most plaintext in a record that is sent after the handshake. */
  readonly recordBytesMax: number;
}

/** The rules that an OpenSSL context of node:tls depends on. */
export type ContextRules = Omit<TlsRules, 'recordBytesMax'>;

/** Preferred to Node's first choice, AES-256: 128 bits are enough, and take less CPU for each message. */
const CIPHER_FIRST = 'TLS_AES_128_GCM_SHA256';
/** Where nobody's certificate is looked at. Without any, Node reads all that it knows, which is a tenth of a start. */
export const NO_AUTHORITIES: string[] = [];
/**
 * Offered when there are pre-shared keys and nobody chose: before the others, as a client that has a key offers those as well, and would not be
 * asked for its key. In TLS 1.3 a key goes with the first of these alone.
 */
const PSK_CIPHERS = 'ECDHE-PSK-CHACHA20-POLY1305:PSK-AES256-GCM-SHA384:PSK-AES128-GCM-SHA256';
/** Finite-field Diffie-Hellman costs the server many times what ECDHE does, so it is offered only if a listener asks for it. */
const WITHOUT_DHE = '!kDHE:!kDHEPSK';

/**
 * Options of a context, for `setSecureContext` and `createSecureContext`.
 *
 * Renegotiation is off: TLS 1.2 clients could make us work by it. A session that began with a pre-shared key is not resumed, because
 * a resumed one would not say whose it is.
 */
export function contextOptionsOf(
  material: TlsMaterial,
  rules: ContextRules,
  { cert, key }: KeyPair = material,
): SecureContextOptions & { ticketKeys: Buffer } {
  const hasKeys = material.preSharedKeys.size > 0;
  // Node reads only the first list of each text.
  const crl = rules.crlScope === 'leaf' ? [] : blocksOf(material.crl, 'revoked-list');
  return {
    cert,
    key,
    ...(rules.verify === 'none' ? { ca: NO_AUTHORITIES } : { ca: material.ca, crl }),
    minVersion: `TLSv${rules.versionMin}`,
    maxVersion: `TLSv${rules.versionMax}`,
    ciphers: ciphersOf(material, rules),
    honorCipherOrder: true,
    dhparam: 'auto',
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION | (hasKeys ? constants.SSL_OP_NO_TICKET : 0),
    sessionIdContext: 'robustmq',
    sessionTimeout: TICKET_LIFETIME_SECONDS,
    ticketKeys: Buffer.from(material.ticketKeys),
  };
}

/** Returns the ciphers of TLS 1.2 and 1.3 in one list, as Node takes them. */
export function ciphersOf(material: TlsMaterial, rules: ContextRules): string {
  if (rules.ciphers !== '') return withOpenSslNames(rules.ciphers);
  if (material.preSharedKeys.size === 0) return `${CIPHER_FIRST}:${DEFAULT_CIPHERS}:${WITHOUT_DHE}`;
  return `${CIPHER_FIRST}:${PSK_CIPHERS}:${DEFAULT_CIPHERS.replace(':!PSK', '')}:${WITHOUT_DHE}`;
}

/** Contexts by server name, exact or with a wildcard for its first label. */
export class ServerNames {
  readonly #contexts: ReadonlyMap<string, SecureContext>;

  constructor(material: TlsMaterial, rules: ContextRules) {
    this.#contexts = new Map(
      material.byServerName.map((pair) => [pair.host.toLowerCase(), createSecureContext(contextOptionsOf(material, rules, pair))]),
    );
  }

  /** Undefined: the listener's own. */
  contextOf(serverName: string): SecureContext | undefined {
    const name = serverName.toLowerCase();
    const exact = this.#contexts.get(name);
    if (exact !== undefined) return exact;
    const dot = name.indexOf('.');
    return dot < 0 ? undefined : this.#contexts.get(`*${name.slice(dot)}`);
  }
}
