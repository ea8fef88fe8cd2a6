/* Reads the few parts of certificates and revocation lists that Node does not expose. The encoding is DER [X.690, 8]. */

export const TAG = {
  integer: 0x02,
  utcTime: 0x17,
  generalizedTime: 0x18,
  bmpString: 0x1e,
  sequence: 0x30,
  /** The fields [0] and [3] of a certificate, and [0] of a revocation list. */
  version: 0xa0,
  extensions: 0xa3,
  listExtensions: 0xa0,
  /** The field [0] of a distribution point, and [0] and [2] of the parameters of RSA-PSS. */
  pointName: 0xa0,
  pssDigest: 0xa0,
  pssSalt: 0xa2,
} as const;

/** The places of one element in its buffer: its tag is at `at`, and its content runs from `from` to before `end`. */
export interface Element {
  readonly tag: number;
  readonly at: number;
  readonly from: number;
  readonly end: number;
}

/** The object identifiers of extensions [RFC 5280, 4.2 and 5.2], with their tag and length. */
export const EXTENSION = {
  authorityKey: '0603551d23',
  deltaList: '0603551d1b',
  distributionPoint: '0603551d1c',
  distributionPoints: '0603551d1f',
} as const;

const COMMON_NAME: Buffer = Buffer.from('0603550403', 'hex');

/** Returns null if the element does not end before the limit. */
export function elementAt(der: Buffer, at: number, limit: number): Element | null {
  if (at + 2 > limit) return null;
  const first = der[at + 1];
  const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
  const from = at + 2 + lengthBytes;
  if (first === 0x80 || lengthBytes > 4 || from > limit) return null;
  const length = lengthBytes === 0 ? first : der.readUIntBE(at + 2, lengthBytes);
  return from + length > limit ? null : { tag: der[at], at, from, end: from + length };
}

/** Returns the elements inside another one, up to the first that cannot be read. */
export function childrenOf(der: Buffer, parent: Element | null | undefined): Element[] {
  const children: Element[] = [];
  if (parent === null || parent === undefined) return children;
  for (let child = elementAt(der, parent.from, parent.end); child !== null; child = elementAt(der, child.end, parent.end)) {
    children.push(child);
  }
  return children;
}

/** @param field is the field that has all extensions. */
function findExtension(der: Buffer, field: Element | undefined, id: string): Element | undefined {
  const [list] = childrenOf(der, field);
  return childrenOf(der, list).find(({ from }) => der.toString('hex', from, from + id.length / 2) === id);
}

/** Returns the bytes of one extension as hexadecimal digits, or the empty string. */
export function extensionOf(der: Buffer, field: Element | undefined, id: string): string {
  const found = findExtension(der, field, id);
  return found === undefined ? '' : der.toString('hex', found.from, found.end);
}

/** Returns the elements of an extension whose value is a sequence; none if it is absent. */
export function partsOfExtension(der: Buffer, field: Element | undefined, id: string): Element[] {
  const [value] = childrenOf(der, childrenOf(der, findExtension(der, field, id)).at(-1));
  return childrenOf(der, value);
}

/** Returns the names of a distribution point as hexadecimal digits. @param parts are its fields [RFC 5280, 4.2.1.13 and 5.2.5]. */
export function namesOfPoint(der: Buffer, parts: readonly Element[]): string[] {
  const point = parts.find(({ tag }) => tag === TAG.pointName);
  const [names] = childrenOf(der, point);
  return childrenOf(der, names).map(({ at, end }) => der.toString('hex', at, end));
}

/** Reads `YYMMDDhhmmssZ`, which is used until 2049, and `YYYYMMDDhhmmssZ`. Returns null if the element is no time. */
export function timeOf(der: Buffer, element: Element | undefined): number | null {
  if (element === undefined || (element.tag !== TAG.utcTime && element.tag !== TAG.generalizedTime)) return null;
  const text = der.toString('latin1', element.from, element.end);
  const whole = element.tag === TAG.generalizedTime ? text : `${Number(text.slice(0, 2)) < 50 ? '20' : '19'}${text}`;
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(whole);
  if (parts === null) return null;
  const [year, month, day, hour, minute, second] = parts.slice(1).map(Number);
  return Date.UTC(year, month - 1, day, hour, minute, second);
}

/** Returns a serial number as hexadecimal digits without leading zeros. */
export function serialOf(der: Buffer, { from, end }: Element): string {
  let first = from;
  while (first < end && der[first] === 0) first += 1;
  return der.toString('hex', first, end);
}

export function commonNameOf(der: Buffer, name: Element): string {
  const at = der.subarray(name.from, name.end).indexOf(COMMON_NAME);
  const value = at < 0 ? null : elementAt(der, name.from + at + COMMON_NAME.length, name.end);
  return value === null ? '' : der.toString('utf8', value.from, value.end);
}

/** Returns a text that is the same for equal distinguished names, whose case, spaces and string types may differ [RFC 5280, 7.1]. */
export function comparableNameOf(der: Buffer, name: Element): string {
  const attributes = childrenOf(der, name).flatMap((set) => childrenOf(der, set));
  return JSON.stringify(attributes.map((attribute) => childrenOf(der, attribute).map((part, at) => comparableTextOf(der, part, at === 0))));
}

function comparableTextOf(der: Buffer, { tag, from, end }: Element, isType: boolean): string {
  if (isType) return der.toString('hex', from, end);
  const isWide = tag === TAG.bmpString && (end - from) % 2 === 0;
  const text = isWide ? Buffer.from(der.subarray(from, end)).swap16().toString('utf16le') : der.toString('utf8', from, end);
  return text.trim().replace(/\s+/g, ' ').toLowerCase();
}
