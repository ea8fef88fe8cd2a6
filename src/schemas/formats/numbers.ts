/* Numbers that Avro and Protobuf have in common. */

const DECIMAL_BYTES_MAX = 512;
export const DECIMAL_SCALE_MAX = 1000;

export function integerOf(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** The shortest decimal that gives the same 32-bit float: 21.1 instead of 21.100000381469727. */
export function shortestFloat(value: number): number {
  if (Number.isSafeInteger(value)) return value;
  for (let digits = 6; digits <= 9; digits += 1) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return value;
}

/** @param unscaled is a big-endian integer in two's complement. */
export function decimalText(unscaled: Uint8Array, scale: number): string {
  if (unscaled.length > DECIMAL_BYTES_MAX || Math.abs(scale) > DECIMAL_SCALE_MAX) throw new Error('a decimal has too many digits');
  const value = BigInt.asIntN(unscaled.length * 8, BigInt(`0x0${Buffer.from(unscaled).toString('hex')}`));
  if (scale <= 0) return String(value * 10n ** BigInt(-scale));
  const digits = String(value < 0n ? -value : value).padStart(scale + 1, '0');
  return `${value < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

/** The reverse of `decimalText`. @param size is 0 for as few bytes as possible. @returns undefined if the number does not fit exactly. */
export function decimalBytes(text: string, precision: number, scale: number, size: number): Buffer | undefined {
  const [, whole, fraction = '', exponent = '0'] = /^(-?\d{1,1000})(?:\.(\d{1,1000}))?(?:e([+-]?\d{1,3}))?$/i.exec(text) ?? [];
  if (whole === undefined || size > DECIMAL_BYTES_MAX) return undefined;
  const shift = scale + Number(exponent) - fraction.length;
  const digits = BigInt(whole + fraction);
  const factor = 10n ** BigInt(Math.abs(shift));
  if (shift < 0 && digits % factor !== 0n) return undefined;
  const value = shift < 0 ? digits / factor : digits * factor;
  const length = size || ((value < 0n ? ~value : value).toString(2).length >> 3) + 1;
  if (String(value).replace('-', '').length > precision || BigInt.asIntN(length * 8, value) !== value) return undefined;
  return Buffer.from(
    BigInt.asUintN(length * 8, value)
      .toString(16)
      .padStart(length * 2, '0'),
    'hex',
  );
}
