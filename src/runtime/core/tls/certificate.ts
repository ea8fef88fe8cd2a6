import { createHash, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto';

/*
  Makes X.509 certificates [RFC 5280] for keys of P-256, as few kinds as this broker needs, in DER [X.690, 8].

  Libraries for it know hundreds of forms, and to load one took a fifth of what the main thread does at a first start.
*/

export interface CertificateTerms {
  /** Its common name. */
  readonly subject: string;
  readonly publicKey: KeyObject;
  /** Of who signs it; null: it signs itself, as an authority for certificates of servers. */
  readonly authority: X509Certificate | null;
  readonly signingKey: KeyObject;
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** What clients may call the server. */
  readonly hostNames: readonly string[];
  /** 4 or 16 bytes each. */
  readonly addresses: readonly Uint8Array[];
}

const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  id: 0x06,
  utf8: 0x0c,
  utcTime: 0x17,
  time: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;
/** Tags of fields that are known by their place: [0], [2], [3], and [0], [3] that hold others. */
const FIELD = { keyId: 0x80, dnsName: 0x82, address: 0x87, version: 0xa0, extensions: 0xa3 } as const;
const ID = {
  commonName: '550403',
  ecdsaWithSha256: '2a8648ce3d040302',
  basicConstraints: '551d13',
  keyUsage: '551d0f',
  extendedKeyUsage: '551d25',
  serverAuth: '2b06010505070301',
  subjectAltName: '551d11',
  authorityKeyIdentifier: '551d23',
  subjectKeyIdentifier: '551d0e',
} as const;
const VERSION_3 = Buffer.from([2]);
const YES = Buffer.from([0xff]);
/** Of a bit string: how many of the last bits do not count, and the bits. */
const SIGNS_CERTIFICATES_AND_LISTS = Buffer.from([1, 0b0000_0110]);
const SIGNS = Buffer.from([7, 0b1000_0000]);
const WHOLE_BYTES = Buffer.from([0]);
/** Later years have four digits. */
const UTC_TIME_YEAR_MAX = 2049;

/** @returns the certificate as PEM. */
export function signCertificate(terms: CertificateTerms): string {
  const { subject, publicKey, authority, signingKey, notBefore, notAfter } = terms;
  const ownName = sequence(der(TAG.set, sequence(id(ID.commonName), der(TAG.utf8, Buffer.from(subject)))));
  const algorithm = sequence(id(ID.ecdsaWithSha256));
  const content = sequence(
    der(FIELD.version, der(TAG.integer, VERSION_3)),
    der(TAG.integer, positive(randomBytes(16))),
    algorithm,
    authority === null ? ownName : subjectOf(authority),
    sequence(timeOf(notBefore), timeOf(notAfter)),
    ownName,
    publicKey.export({ type: 'spki', format: 'der' }),
    der(FIELD.extensions, sequence(...(authority === null ? ofAuthority() : ofServer(terms, authority)), keyIdentifier(publicKey))),
  );
  const signature = sign('sha256', content, signingKey);
  return new X509Certificate(sequence(content, algorithm, der(TAG.bits, WHOLE_BYTES, signature))).toString();
}

function ofAuthority(): Buffer[] {
  return [
    extension(ID.basicConstraints, true, sequence(der(TAG.boolean, YES), der(TAG.integer, WHOLE_BYTES))), // No authority below it.
    extension(ID.keyUsage, true, der(TAG.bits, SIGNS_CERTIFICATES_AND_LISTS)),
  ];
}

function ofServer({ hostNames, addresses }: CertificateTerms, authority: X509Certificate): Buffer[] {
  const names = hostNames.map((name) => der(FIELD.dnsName, Buffer.from(name)));
  return [
    extension(ID.basicConstraints, true, sequence()),
    extension(ID.keyUsage, true, der(TAG.bits, SIGNS)),
    extension(ID.extendedKeyUsage, false, sequence(id(ID.serverAuth))),
    extension(ID.subjectAltName, false, sequence(...names, ...addresses.map((address) => der(FIELD.address, address)))),
    extension(ID.authorityKeyIdentifier, false, sequence(der(FIELD.keyId, digestOf(authority.publicKey)))),
  ];
}

function keyIdentifier(key: KeyObject): Buffer {
  return extension(ID.subjectKeyIdentifier, false, der(TAG.octets, digestOf(key)));
}

/** [RFC 5280, 4.2.1.2, method 1]: of the key's point alone, the last 65 bytes. */
function digestOf(key: KeyObject): Buffer {
  return createHash('sha1')
    .update(key.export({ type: 'spki', format: 'der' }).subarray(-65))
    .digest();
}

function extension(name: string, isCritical: boolean, value: Buffer): Buffer {
  return sequence(id(name), ...(isCritical ? [der(TAG.boolean, YES)] : []), der(TAG.octets, value));
}

/** As it stands there, byte for byte: that is how the two are compared. It is the sixth field. */
function subjectOf({ raw }: X509Certificate): Buffer {
  let at = contentAt(raw, contentAt(raw, 0));
  for (let field = 0; field < 5; field += 1) at = endOf(raw, at);
  return raw.subarray(at, endOf(raw, at));
}

function contentAt(bytes: Buffer, at: number): number {
  const first = bytes[at + 1];
  return at + 2 + (first < 0x80 ? 0 : first & 0x7f);
}

function endOf(bytes: Buffer, at: number): number {
  const content = contentAt(bytes, at);
  return content + (content === at + 2 ? bytes[at + 1] : bytes.readUIntBE(at + 2, content - at - 2));
}

function timeOf(date: Date): Buffer {
  const digits = date.toISOString().replaceAll(/[-:T]|\.\d+/g, '');
  const isShort = date.getUTCFullYear() <= UTC_TIME_YEAR_MAX;
  return isShort ? der(TAG.utcTime, Buffer.from(digits.slice(2))) : der(TAG.time, Buffer.from(digits));
}

/** Its first bit is the sign, and its first byte is not 0. */
function positive(number: Buffer): Buffer {
  number[0] = (number[0] & 0x7f) | 0x40;
  return number;
}

function id(hex: string): Buffer {
  return der(TAG.id, Buffer.from(hex, 'hex'));
}

function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(TAG.sequence, ...parts);
}

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const head = length < 0x80 ? [tag, length] : length < 0x100 ? [tag, 0x81, length] : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(head), ...parts]);
}
