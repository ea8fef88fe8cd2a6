import { createSecureContext } from 'node:tls';

/*
  Lists of ciphers. Both engines take every name that begins with TLS_ for a suite of TLS 1.3, and OpenSSL ignores the names that it does
  not know. A cipher of TLS 1.2 under its IANA name would therefore leave a listener without any cipher.
*/

const IANA_NAME = /^(!?)TLS_(\w+)_WITH_(\w+)$/;
export const TLS13_SUITES: readonly string[] = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'TLS_AES_128_CCM_SHA256',
  'TLS_AES_128_CCM_8_SHA256',
];

/** Whether the engines pass this entry of a list to OpenSSL as a suite of TLS 1.3. */
export function isOfTls13(entry: string): boolean {
  return /^!?TLS_/.test(entry);
}

/** Returns the value of a `ciphers` setting with OpenSSL's names in place of the IANA names of TLS 1.2. */
export function withOpenSslNames(ciphers: string): string {
  if (!ciphers.includes('TLS_')) return ciphers;
  const entries = entriesOf(ciphers).flatMap((entry) => (IANA_NAME.test(entry) ? (openSslNameOf(entry) ?? []) : entry));
  // OpenSSL refuses a list for TLS 1.2 that only excludes ciphers.
  const selectsTls12 = entries.some((entry) => !isOfTls13(entry) && !entry.startsWith('!'));
  return selectsTls12 ? entries.join(':') : entriesOf(ciphers).join(':');
}

/** Returns the names in IANA's form that select no cipher. */
export function unknownIanaNames(ciphers: string): string[] {
  return entriesOf(ciphers).filter((entry) => entry.startsWith('TLS_') && !TLS13_SUITES.includes(entry) && openSslNameOf(entry) === null);
}

function entriesOf(ciphers: string): string[] {
  return ciphers.split(/[:,\s]+/).filter((entry) => entry !== '');
}

/** Follows the naming of the AES and ChaCha20 ciphers in openssl-ciphers(1). Returns null unless this OpenSSL has the cipher. */
function openSslNameOf(entry: string): string | null {
  const match = IANA_NAME.exec(entry);
  if (match === null) return null;
  const [, exclusion, keyExchange, encryption] = match;
  const short = encryption
    .replace(/^AES_/, 'AES')
    .replace('CCM_8', 'CCM8')
    .replace('POLY1305_SHA256', 'POLY1305')
    .replace('_CBC', keyExchange.includes('PSK') ? '_CBC' : '');
  const name = (keyExchange === 'RSA' ? short : `${keyExchange}_${short}`).replaceAll('_', '-');
  if (!/^(?:AES|CHACHA20)_/.test(encryption)) return null;
  try {
    createSecureContext({ ciphers: name, ca: [] });
    return `${exclusion}${name}`;
  } catch {
    return null; // OpenSSL says "no cipher match".
  }
}
