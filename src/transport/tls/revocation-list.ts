import { constants, verify, type X509Certificate } from 'node:crypto';
import { blocksOf } from '../../base/pem-file.js';
import type { CertificateFields } from './certificate-fields.js';
import {
  childrenOf,
  commonNameOf,
  comparableNameOf,
  type Element,
  EXTENSION,
  elementAt,
  extensionOf,
  namesOfPoint,
  partsOfExtension,
  serialOf,
  TAG,
  timeOf,
} from './der.js';

/** The digests of the signature algorithms, by their object identifier. Ed25519 and Ed448 have none. */
const DIGESTS: ReadonlyMap<string, string | null> = new Map([
  ['2a864886f70d010105', 'sha1'],
  ['2a864886f70d01010b', 'sha256'],
  ['2a864886f70d01010c', 'sha384'],
  ['2a864886f70d01010d', 'sha512'],
  ['2a8648ce3d0401', 'sha1'],
  ['2a8648ce3d040302', 'sha256'],
  ['2a8648ce3d040303', 'sha384'],
  ['2a8648ce3d040304', 'sha512'],
  ['2b6570', null],
  ['2b6571', null],
]);

/** RSA-PSS names its digest and the length of its salt in its parameters, which default to SHA-1 and 20 (0x14) [RFC 4055, 3.1]. */
const RSA_PSS = '2a864886f70d01010a';
const PSS_SALT_DEFAULT = '14';
const PSS_DIGESTS: ReadonlyMap<string, string> = new Map([
  ['', 'sha1'],
  ['2b0e03021a', 'sha1'],
  ['608648016503040201', 'sha256'],
  ['608648016503040202', 'sha384'],
  ['608648016503040203', 'sha512'],
]);

/** The fields of the issuing distribution point, by their tag [RFC 5280, 5.2.5]. DER leaves out those that are false. */
const ONLY_AUTHORITIES = 0x82;
const UNSUPPORTED_SCOPES: ReadonlyMap<number, string> = new Map([
  [0x83, 'covers only some reasons for a revocation'],
  [0x84, 'is an indirect list'],
  [0x85, 'covers only attribute certificates'],
]);

interface Signature {
  /** Undefined for an algorithm that is not supported. */
  readonly digest: string | null | undefined;
  readonly pss: { readonly padding: number; readonly saltLength: number } | null;
}

/**
 * A certificate revocation list, of which Node tells nothing [RFC 5280, 5.1]:
 *
 *   CertificateList => { { [version] algorithm issuer thisUpdate [nextUpdate] [{ { serial date ... } ... }] ... } algorithm signature }
 */
export class RevocationList {
  readonly notBeforeMs: number;
  /** Infinity if the list names no next update. */
  readonly notAfterMs: number;
  /** The common name of the issuer, for people. */
  readonly name: string;
  /** Compares with the names of CertificateFields. */
  readonly issuerName: string;
  /** Why the list cannot be applied, in words that follow its name; null if it can. A file with such a list must be refused. */
  readonly obstacle: string | null;
  /** A list replaces the earlier ones with the same scope. */
  readonly #scope: string;
  /** The fields of the issuing distribution point; none if the list covers all certificates of its CA. */
  readonly #limits: readonly Element[];
  readonly #der: Buffer;
  readonly #entries: Element | undefined;
  /** Null until they are needed, because a list may have a million. */
  #serials: ReadonlySet<string> | null = null;

  private constructor(der: Buffer, issuer: Element, notBeforeMs: number, later: readonly Element[]) {
    this.#der = der;
    this.notBeforeMs = notBeforeMs;
    this.notAfterMs = timeOf(der, later[0]) ?? Number.POSITIVE_INFINITY;
    this.name = commonNameOf(der, issuer);
    this.issuerName = comparableNameOf(der, issuer);
    this.#entries = later.find(({ tag }) => tag === TAG.sequence);
    const extensions = later.find(({ tag }) => tag === TAG.listExtensions);
    const [key, point, delta] = [EXTENSION.authorityKey, EXTENSION.distributionPoint, EXTENSION.deltaList].map((id) =>
      extensionOf(der, extensions, id),
    );
    this.#scope = `${this.issuerName} ${key} ${point}`;
    this.#limits = partsOfExtension(der, extensions, EXTENSION.distributionPoint);
    // OpenSSL would take a delta list for a full one, and so admit the clients that only the full one revokes.
    if (delta !== '') this.obstacle = 'is a delta list';
    else if (this.#signature.digest === undefined) this.obstacle = 'has a signature algorithm that is not supported';
    else this.obstacle = this.#limits.flatMap(({ tag }) => UNSUPPORTED_SCOPES.get(tag) ?? [])[0] ?? null;
  }

  /** Leaves out the lists that a later one replaces, because that one may have released a certificate from its hold. */
  static newestOf(lists: readonly RevocationList[]): RevocationList[] {
    const isReplaced = (list: RevocationList): boolean =>
      lists.some((other) => other.#scope === list.#scope && other.notBeforeMs > list.notBeforeMs);
    return lists.filter((list) => !isReplaced(list));
  }

  /** Returns the lists of a PEM text in their order. One that cannot be read is left out; OpenSSL refuses its file. */
  static allIn(pem: string): RevocationList[] {
    return blocksOf(pem, 'revoked-list').flatMap((block) => {
      const der = Buffer.from(block.replaceAll(/-----[A-Z0-9 ]+-----/g, ''), 'base64');
      const [content] = childrenOf(der, elementAt(der, 0, der.length));
      const fields = content?.tag === TAG.sequence ? childrenOf(der, content) : [];
      const [, issuer, thisUpdate, ...later] = fields[0]?.tag === TAG.integer ? fields.slice(1) : fields;
      const notBeforeMs = timeOf(der, thisUpdate);
      return notBeforeMs === null ? [] : new RevocationList(der, issuer, notBeforeMs, later);
    });
  }

  revokes(serial: string): boolean {
    this.#serials ??= this.#readSerials();
    return this.#serials.has(serial);
  }

  /** Whether the list would name a client's certificate if that were revoked. A CA may divide its certificates among several lists. */
  covers(certificate: CertificateFields): boolean {
    if (this.#limits.some(({ tag }) => tag === ONLY_AUTHORITIES)) return false;
    const names = namesOfPoint(this.#der, this.#limits);
    return names.length === 0 || certificate.distributionPoints.some((name) => names.includes(name));
  }

  /** Tells apart the lists of CAs that share a name. */
  isSignedBy(authority: X509Certificate): boolean {
    const der = this.#der;
    const [content, , signature] = childrenOf(der, elementAt(der, 0, der.length));
    const { digest, pss } = this.#signature;
    if (digest === undefined || signature === undefined) return false;
    const key = { key: authority.publicKey, ...pss };
    try {
      // The first byte of a bit string counts its unused bits.
      return verify(digest, der.subarray(content.at, content.end), key, der.subarray(signature.from + 1, signature.end));
    } catch {
      return false; // The algorithm does not suit the type of the key.
    }
  }

  get #signature(): Signature {
    const der = this.#der;
    const hexOf = (element: Element | undefined): string => der.toString('hex', element?.from ?? 0, element?.end ?? 0);
    const [, algorithm] = childrenOf(der, elementAt(der, 0, der.length));
    const [id, parameters] = childrenOf(der, algorithm);
    if (hexOf(id) !== RSA_PSS) return { digest: DIGESTS.get(hexOf(id)), pss: null };
    const parameter = (tag: number): Element | undefined =>
      childrenOf(
        der,
        childrenOf(der, parameters).find((field) => field.tag === tag),
      )[0];
    const [digest] = childrenOf(der, parameter(TAG.pssDigest));
    const saltLength = Number.parseInt(hexOf(parameter(TAG.pssSalt)) || PSS_SALT_DEFAULT, 16);
    return { digest: PSS_DIGESTS.get(hexOf(digest)), pss: { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength } };
  }

  #readSerials(): Set<string> {
    const serials = new Set<string>();
    for (const entry of childrenOf(this.#der, this.#entries)) {
      const serial = elementAt(this.#der, entry.from, entry.end);
      if (serial !== null) serials.add(serialOf(this.#der, serial));
    }
    return serials;
  }
}
