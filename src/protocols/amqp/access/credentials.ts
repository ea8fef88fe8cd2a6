/* The messages of the SASL mechanisms PLAIN and AMQPLAIN. */

export interface Credentials {
  /** Null if it is empty, as clients leave it that send a token as their password. */
  readonly userName: string | null;
  readonly password: Uint8Array;
}

const LONG_STRING = 0x53;
const SHORT_STRING = 0x73;

/** RFC 4616: `[authzid] NUL authcid NUL passwd`. A client cannot act as another user. @returns null if the message is malformed. */
export function readPlain(message: Uint8Array): Credentials | null {
  const bytes = Buffer.from(message);
  const first = bytes.indexOf(0);
  const second = bytes.indexOf(0, first + 1);
  if (first < 0 || second < 0 || bytes.includes(0, second + 1)) return null;
  const name = bytes.subarray(first + 1, second);
  if (first > 0 && !name.equals(bytes.subarray(0, first))) return null;
  return { userName: name.toString() || null, password: bytes.subarray(second + 1) };
}

/** The fields of a table without its length: the strings LOGIN and PASSWORD. @returns null if the message is malformed. */
export function readAmqplain(message: Uint8Array): Credentials | null {
  const bytes = Buffer.from(message);
  const fields = new Map<string, Buffer>();
  for (let at = 0; at < bytes.length;) {
    const typeAt = at + 1 + bytes[at];
    const type = bytes[typeAt];
    const lengthBytes = type === LONG_STRING ? 4 : 1;
    const start = typeAt + 1 + lengthBytes;
    if ((type !== LONG_STRING && type !== SHORT_STRING) || start > bytes.length) return null;
    const end = start + bytes.readUIntBE(typeAt + 1, lengthBytes);
    if (end > bytes.length) return null;
    fields.set(bytes.toString('latin1', at + 1, typeAt), bytes.subarray(start, end));
    at = end;
  }
  const name = fields.get('LOGIN');
  const password = fields.get('PASSWORD');
  return name === undefined || password === undefined ? null : { userName: name.toString() || null, password };
}
