import type { JSX } from 'preact';
import { t } from '../texts/texts.js';

/*
  Text of strangers: topics, identifiers, names, payloads. What cannot be seen, or would move what stands beside it, is shown as a sign:

    U+0000 to U+001F, U+007F                    ␀ ␁ ... ␟ ␡
    other controls, bidirectional and invisible  ‹U+202E›
*/

const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u{fffd}]/u;
const LENGTH_MAX = 300;
/** In a table, longer texts may wrap inside words. */
const SHORT_LENGTH_MAX = 24;

export interface ForeignTextProps {
  readonly of: string;
  /** Longer ones are cut, with a word about it. */
  readonly lengthMax?: number;
  /** Line breaks and tabs stay what they are: for payloads. */
  readonly hasLines?: boolean;
}

export function ForeignText({ of, lengthMax = LENGTH_MAX, hasLines = false }: ForeignTextProps): JSX.Element {
  if (of === '') return <span class="quiet">{t.parts.emptyText}</span>;
  const shown = of.length > lengthMax ? of.slice(0, lengthMax) : of;
  const rest = of.length - shown.length;
  return (
    <bdi class={shown.length > SHORT_LENGTH_MAX ? 'foreign long' : 'foreign'}>
      {HIDDEN.test(shown) ? piecesOf(shown, hasLines) : shown}
      {rest > 0 && <span class="quiet"> {t.parts.moreCharacters(rest)}</span>}
    </bdi>
  );
}

/** The same for where only plain text fits: titles and labels. */
export function plainText(text: string, lengthMax = LENGTH_MAX): string {
  const cut = text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
  return HIDDEN.test(cut) ? [...cut].map((sign) => (HIDDEN.test(sign) ? signOf(sign) : sign)).join('') : cut;
}

function piecesOf(text: string, hasLines: boolean): (string | JSX.Element)[] {
  const pieces: (string | JSX.Element)[] = [];
  let plain = '';
  for (const sign of text) {
    if (!HIDDEN.test(sign) || (hasLines && (sign === '\n' || sign === '\t'))) {
      plain += sign;
      continue;
    }
    if (plain !== '') pieces.push(plain);
    plain = '';
    pieces.push(<span class="sign">{signOf(sign)}</span>);
  }
  if (plain !== '') pieces.push(plain);
  return pieces;
}

function signOf(sign: string): string {
  const code = sign.codePointAt(0) ?? 0;
  if (code < 0x20) return String.fromCodePoint(0x2400 + code);
  if (code === 0x7f) return '\u2421';
  return code === 0xfffd ? sign : `‹U+${code.toString(16).toUpperCase().padStart(4, '0')}›`;
}
