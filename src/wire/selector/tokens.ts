/** A selector is not valid. The message says why, for the client. */
export class SelectorFault extends Error {
  override readonly name = 'SelectorFault';
}

export const SELECTOR_LENGTH_MAX = 4096;
/** It also bounds the depth of the parser's and the evaluator's recursion. */
export const SELECTOR_TOKENS_MAX = 200;

/** Null is SQL's unknown. An integer is a bigint only if a number cannot hold it. */
export type Operand = null | boolean | number | bigint | string | Uint8Array;

export type Token =
  /** An operator, or a keyword in upper case. */
  | { readonly kind: 'word'; readonly text: string }
  | { readonly kind: 'name'; readonly text: string; readonly isDelimited: boolean }
  | { readonly kind: 'literal'; readonly text: string; readonly value: Operand };

const KEYWORDS = new Set(['AND', 'OR', 'NOT', 'LIKE', 'ESCAPE', 'IN', 'IS', 'NULL', 'BETWEEN']);

/** No alternative can match the same text in two ways, so matching is linear. */
const TOKEN = new RegExp(
  [
    /(?<space>\s+)/,
    /(?<single>'(?:[^']|'')*')/,
    /(?<double>"(?:[^"]|"")*")/,
    /(?<bracketed>\[(?:[^[\]]|\[\[|\]\])*\])/,
    /(?<hex>0[xX][\dA-Fa-f]+)/,
    /(?<number>(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)[lLfFdD]?(?![\p{L}\d_])/u,
    /(?<name>(?:(?:application-properties|message-annotations|delivery-annotations)\.)?[\p{L}_$][\p{L}\p{N}_$.]*)/u,
    /(?<operator><>|!=|<=|>=|[=<>+\-*/%(),])/,
  ]
    .map((part) => part.source)
    .join('|'),
  'uy',
);

export function toOperand(integer: bigint): number | bigint {
  return Number.isSafeInteger(Number(integer)) ? Number(integer) : integer;
}

/** @param isJms double quotes delimit a name, and a hexadecimal literal is a number. Otherwise they are a string and bytes. */
export function tokenize(text: string, isJms: boolean): Token[] {
  if (text.length > SELECTOR_LENGTH_MAX) throw new SelectorFault(`it is longer than ${SELECTOR_LENGTH_MAX} characters`);
  const tokens: Token[] = [];
  for (let at = 0; at < text.length; at = TOKEN.lastIndex) {
    TOKEN.lastIndex = at;
    const groups = TOKEN.exec(text)?.groups;
    if (groups === undefined) throw new SelectorFault(`unexpected text at position ${at + 1}`);
    if (groups.space !== undefined) continue;
    if (tokens.push(toToken(groups, isJms)) > SELECTOR_TOKENS_MAX)
      throw new SelectorFault(`it has more than ${SELECTOR_TOKENS_MAX} tokens`);
  }
  return tokens;
}

function toToken(groups: Readonly<Record<string, string | undefined>>, isJms: boolean): Token {
  const { single, double, bracketed, hex, number, name, operator = '' } = groups;
  const quoted = single ?? double;
  if (quoted !== undefined) {
    const value = quoted.slice(1, -1).replaceAll(quoted[0].repeat(2), quoted[0]);
    return isJms && double !== undefined ? { kind: 'name', text: value, isDelimited: true } : { kind: 'literal', text: quoted, value };
  }
  if (bracketed !== undefined) return { kind: 'name', text: bracketed.slice(1, -1).replace(/([[\]])\1/g, '$1'), isDelimited: true };
  if (hex !== undefined) {
    if (isJms) return { kind: 'literal', text: hex, value: toOperand(BigInt(hex)) };
    if (hex.length % 2 !== 0) throw new SelectorFault('a binary literal has an odd number of digits');
    return { kind: 'literal', text: hex, value: Buffer.from(hex.slice(2), 'hex') };
  }
  if (number !== undefined)
    return { kind: 'literal', text: number, value: /^\d+$/.test(number) ? toOperand(BigInt(number)) : Number(number) };
  if (name === undefined) return { kind: 'word', text: operator === '!=' ? '<>' : operator };
  const upper = name.toUpperCase();
  if (upper === 'TRUE' || upper === 'FALSE') return { kind: 'literal', text: name, value: upper === 'TRUE' };
  return KEYWORDS.has(upper) ? { kind: 'word', text: upper } : { kind: 'name', text: name, isDelimited: false };
}
