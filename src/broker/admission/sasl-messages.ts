import type { ConnectFacts } from '../../auth/ports.js';

/* The messages of the SASL mechanisms that carry credentials in one step. */

export type Credentials = Pick<ConnectFacts, 'userName' | 'password'>;

export const PLAIN = 'PLAIN';
/** A signed token instead of a password (RFC 7628, KIP-255). */
export const BEARER = 'OAUTHBEARER';
/** RFC 7628 §3.1 and RFC 5801 §4: no channel binding, and an optional authorization identity in which `,` and `=` are escaped. */
const GS2_HEADER = /^[ny],(?:a=((?:[^,=]|=2C|=3D)+))?,$/;
/** The name of the scheme is case-insensitive (RFC 7628 §4). */
const TOKEN_HEAD = /^auth=bearer +/i;
const SEPARATOR = '\x01';
/** The answer to a refused token. The client replies with one byte, and is then told that the login failed (RFC 7628 §3.2.2). */
export const BAD_TOKEN: Uint8Array = Buffer.from('{"status":"invalid_token"}');

/** RFC 4616: `[authzid] NUL authcid NUL passwd`. A client cannot act as another user. */
export function readPlain(bytes: Uint8Array): Credentials | null {
  const first = bytes.indexOf(0);
  const second = bytes.indexOf(0, first + 1);
  if (first < 0 || second < 0 || bytes.indexOf(0, second + 1) >= 0) return null;
  const wanted = Buffer.from(bytes.subarray(0, first)).toString();
  const userName = Buffer.from(bytes.subarray(first + 1, second)).toString();
  if (userName === '' || (wanted !== '' && wanted !== userName)) return null;
  return { userName, password: Uint8Array.from(bytes.subarray(second + 1)) };
}

/**
 * RFC 7628 §3.1: a GS2 header and then pairs, each between bytes of 1: `auth=Bearer <token>`. An authorization identity counts as the
 * user name, so the source refuses it unless the token belongs to that user.
 */
export function readBearer(bytes: Uint8Array): Credentials | null {
  const [head, ...pairs] = Buffer.from(bytes).toString().split(SEPARATOR);
  const header = GS2_HEADER.exec(head);
  const auth = pairs.find((pair) => TOKEN_HEAD.test(pair));
  if (header === null || auth === undefined) return null;
  const userName = header.at(1)?.replaceAll('=2C', ',').replaceAll('=3D', '=') ?? null;
  return { userName, password: Buffer.from(auth.replace(TOKEN_HEAD, '')) };
}
