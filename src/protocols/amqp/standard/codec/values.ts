/** A value of the AMQP 1.0 type system (§1.6). It keeps its type, but not the width in which it was encoded. */
export type Value =
  | { readonly type: 'null'; readonly value: null }
  | { readonly type: 'boolean'; readonly value: boolean }
  /** A `char` is its code point. */
  | { readonly type: 'ubyte' | 'ushort' | 'uint' | 'byte' | 'short' | 'int' | 'float' | 'double' | 'char'; readonly value: number }
  /** A timestamp has milliseconds since the epoch. */
  | { readonly type: 'ulong' | 'long' | 'timestamp'; readonly value: bigint }
  /** Decoded bytes are a view of the input. */
  | { readonly type: 'binary' | 'uuid' | 'decimal32' | 'decimal64' | 'decimal128'; readonly value: Uint8Array }
  | { readonly type: 'string' | 'symbol'; readonly value: string }
  | { readonly type: 'list'; readonly value: readonly Value[] }
  | { readonly type: 'map'; readonly value: Pairs }
  /** All elements have the type `of`, inside the descriptors, of which the first is the outermost. */
  | { readonly type: 'array'; readonly value: readonly Value[]; readonly of: PlainType; readonly descriptors: readonly Value[] }
  | { readonly type: 'described'; readonly value: Value; readonly descriptor: Value };

export type PlainType =
  | 'null'
  | 'boolean'
  | 'ubyte'
  | 'ushort'
  | 'uint'
  | 'ulong'
  | 'byte'
  | 'short'
  | 'int'
  | 'long'
  | 'float'
  | 'double'
  | 'decimal32'
  | 'decimal64'
  | 'decimal128'
  | 'char'
  | 'timestamp'
  | 'uuid'
  | 'binary'
  | 'string'
  | 'symbol'
  | 'list'
  | 'map'
  | 'array';

export type Pair = readonly [key: Value, value: Value];
export type Pairs = readonly Pair[];

/** The format codes of each type, the widest first. */
export const FORMAT_CODES: Readonly<Record<PlainType, readonly number[]>> = {
  null: [0x40],
  boolean: [0x56, 0x41, 0x42],
  ubyte: [0x50],
  ushort: [0x60],
  uint: [0x70, 0x52, 0x43],
  ulong: [0x80, 0x53, 0x44],
  byte: [0x51],
  short: [0x61],
  int: [0x71, 0x54],
  long: [0x81, 0x55],
  float: [0x72],
  double: [0x82],
  decimal32: [0x74],
  decimal64: [0x84],
  decimal128: [0x94],
  char: [0x73],
  timestamp: [0x83],
  uuid: [0x98],
  binary: [0xb0, 0xa0],
  string: [0xb1, 0xa1],
  symbol: [0xb3, 0xa3],
  list: [0xd0, 0xc0, 0x45],
  map: [0xd1, 0xc1],
  array: [0xf0, 0xe0],
};

export const NULL: Value = { type: 'null', value: null };
export const TRUE: Value = { type: 'boolean', value: true };
export const FALSE: Value = { type: 'boolean', value: false };

export function booleanValue(value: boolean): Value {
  return value ? TRUE : FALSE;
}

export function stringValue(value: string): Value {
  return { type: 'string', value };
}

export function symbolValue(value: string): Value {
  return { type: 'symbol', value };
}

export function mapValue(value: Pairs): Value {
  return { type: 'map', value };
}

export function arrayValue(of: PlainType, value: readonly Value[]): Value {
  return { type: 'array', value, of, descriptors: [] };
}

export function symbolArray(symbols: readonly string[]): Value {
  return arrayValue('symbol', symbols.map(symbolValue));
}

export function pairsOf(keyType: 'string' | 'symbol', entries: Readonly<Record<string, Value>>): Pairs {
  return Object.entries(entries).map(([key, value]) => [{ type: keyType, value: key }, value]);
}

/** Returns undefined unless the value is a string or a symbol. */
export function textIn(value: Value | undefined): string | undefined {
  return value?.type === 'string' || value?.type === 'symbol' ? value.value : undefined;
}

/** Returns undefined unless the value is an integer of any width. One beyond 2^53 is rounded. */
export function integerIn(value: Value | undefined): number | undefined {
  switch (value?.type) {
    case 'ubyte':
    case 'ushort':
    case 'uint':
    case 'byte':
    case 'short':
    case 'int':
      return value.value;
    case 'ulong':
    case 'long':
      return Number(value.value);
    default:
      return undefined;
  }
}

/** Finds the value of a string or symbol key. */
export function lookUp(pairs: Pairs | undefined, key: string): Value | undefined {
  return pairs?.find(([known]) => known.value === key)?.[1];
}

/** Whether a field that may have one symbol or several has this one. */
export function hasSymbol(field: Value | undefined, symbol: string): boolean {
  if (field?.type === 'array' || field?.type === 'list') return field.value.some((element) => element.value === symbol);
  return field?.value === symbol;
}

export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
