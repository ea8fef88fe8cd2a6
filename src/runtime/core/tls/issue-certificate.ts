import 'reflect-metadata/lite'; // @peculiar/x509 needs it to load.
import { createPrivateKey, createPublicKey } from 'node:crypto';
import * as x509 from '@peculiar/x509';

/* Issues the certificates of the development authority. Only workers/certificate.ts imports more than types from here. */

export interface CertificateTerms {
  readonly commonName: string;
  /** A PEM key of P-256, as is the signing key. */
  readonly publicKey: string;
  /** The PEM certificate of the signer. Null makes a self-signed authority for the certificates of servers. */
  readonly authority: string | null;
  readonly signingKey: string;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** The names and addresses under which clients may call the server. */
  readonly names: readonly { readonly type: 'dns' | 'ip'; readonly value: string }[];
}

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** @returns the certificate as PEM. */
export async function issueCertificate(terms: CertificateTerms): Promise<string> {
  const subject = new x509.Name([{ CN: [{ utf8String: terms.commonName }] }]);
  const publicKey = createPublicKey(terms.publicKey).export({ type: 'spki', format: 'der' });
  const authority = terms.authority === null ? null : new x509.X509Certificate(terms.authority);
  const extensions =
    authority === null
      ? [
          new x509.BasicConstraintsExtension(true, 0, true),
          new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        ]
      : [
          new x509.BasicConstraintsExtension(false, undefined, true),
          new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
          new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
          new x509.SubjectAlternativeNameExtension([...terms.names]),
          await x509.AuthorityKeyIdentifierExtension.create(authority.publicKey),
        ];
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: authority?.subjectName ?? subject,
    notBefore: terms.notBefore,
    notAfter: terms.notAfter,
    publicKey,
    signingKey: createPrivateKey(terms.signingKey).toCryptoKey(ALGORITHM, false, ['sign']),
    signingAlgorithm: ALGORITHM,
    extensions: [...extensions, await x509.SubjectKeyIdentifierExtension.create(publicKey)],
  });
  return `${certificate.toString('pem').trimEnd()}\n`;
}
