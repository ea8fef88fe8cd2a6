import type { X509Certificate } from 'node:crypto';
import {
  childrenOf,
  comparableNameOf,
  type Element,
  EXTENSION,
  elementAt,
  extensionOf,
  namesOfPoint,
  partsOfExtension,
  serialOf,
  TAG,
} from './der.js';

/**
 * The fields by which a revocation list or a CA refers to a certificate [RFC 5280, 4.1]:
 *
 *   Certificate => { { [version] serial algorithm issuer validity subject key ... [extensions] } algorithm signature }
 *
 * OpenSSL also reads encodings that are not DER. The fields of such a certificate are empty.
 */
export class CertificateFields {
  readonly #der: Buffer;
  readonly #fields: readonly (Element | undefined)[];

  constructor(certificate: X509Certificate) {
    const der = certificate.raw;
    const [content] = childrenOf(der, elementAt(der, 0, der.length));
    const fields = childrenOf(der, content);
    this.#der = der;
    this.#fields = fields[0]?.tag === TAG.version ? fields.slice(1) : fields;
  }

  get serial(): string {
    const [serial] = this.#fields;
    return serial === undefined ? '' : serialOf(this.#der, serial);
  }

  get issuerName(): string {
    return this.#nameAt(2);
  }

  get subjectName(): string {
    return this.#nameAt(4);
  }

  /** A text that is the same for the certificates of one CA key. It is cheaper than `issuerName`. */
  get issuerKey(): string {
    const issuer = this.#fields[2];
    return (
      this.#der.toString('latin1', issuer?.at ?? 0, issuer?.end ?? 0) + extensionOf(this.#der, this.#extensions, EXTENSION.authorityKey)
    );
  }

  /** The names under which the revocation lists of this certificate are published. */
  get distributionPoints(): string[] {
    const der = this.#der;
    return partsOfExtension(der, this.#extensions, EXTENSION.distributionPoints).flatMap((point) =>
      namesOfPoint(der, childrenOf(der, point)),
    );
  }

  get #extensions(): Element | undefined {
    return this.#fields.find((field) => field?.tag === TAG.extensions);
  }

  #nameAt(index: number): string {
    const name = this.#fields[index];
    return name === undefined ? '' : comparableNameOf(this.#der, name);
  }
}
