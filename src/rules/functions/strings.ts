import { BadValue } from '../../base/values.js';
import { type Budget, COST } from '../values/budget.js';
import { asText, mismatch, printed } from '../values/conversions.js';
import { join } from '../values/operators.js';
import { ARRAY, COUNT, type FunctionTable, oneOf, optional, parameter, SCANNED_TEXT, TEXT, takes, takesAtLeast } from './signature.js';
import { sprintf } from './sprintf.js';

/* Lengths and positions count code points. */

const SEPARATOR = parameter((value) => asText(value) || mismatch('a string that is not empty', value));
const SPLIT_OPTION = optional(oneOf('all', 'notrim', 'leading', 'leading_notrim', 'trailing', 'trailing_notrim'), 'all');
const ESCAPES = new Map([...`ntrbfva'"\\?`].map((letter, place) => [letter, `\n\t\r\b\f\v\x07'"\\?`[place]]));

export const STRING_FUNCTIONS: FunctionTable = {
  ascii: takes([SEPARATOR], ([text]) => text.codePointAt(0)),
  lower: takes([SCANNED_TEXT], ([text]) => text.toLowerCase()),
  upper: takes([SCANNED_TEXT], ([text]) => text.toUpperCase()),
  trim: takes([TEXT], ([text]) => text.trim()),
  ltrim: takes([TEXT], ([text]) => text.trimStart()),
  rtrim: takes([TEXT], ([text]) => text.trimEnd()),
  reverse: takes([SCANNED_TEXT], ([text]) => [...text].reverse().join('')),
  strlen: takes([SCANNED_TEXT], ([text]) => [...text].length),
  substr: takes([SCANNED_TEXT, COUNT, optional(COUNT, 2 ** 32)], ([text, start, length]) =>
    [...text].slice(start, start + length).join(''),
  ),
  rm_prefix: takes([TEXT, TEXT], ([text, prefix]) => (text.startsWith(prefix) ? text.slice(prefix.length) : text)),
  unescape: takes([SCANNED_TEXT], ([text]) => text.replace(/\\(x[\da-fA-F]+|.?)/gs, (_, sequence: string) => characterOf(sequence))),
  sprintf: takesAtLeast(1, ([format, ...values], evaluation) => sprintf(SCANNED_TEXT.read(format, evaluation), values, evaluation)),

  concat: takesAtLeast(2, (values, budget) =>
    values.reduce((left, right) => {
      budget.spendOn(left);
      budget.spendOn(right);
      return join(left, right, budget);
    }),
  ),
  join_to_string: takes([TEXT, ARRAY], ([separator, items], budget) => {
    budget.weigh(items);
    return joined(
      items.map((item) => printed(item, budget)),
      separator,
      budget,
    );
  }),
  pad: takes(
    [SCANNED_TEXT, COUNT, optional(oneOf('trailing', 'leading', 'both'), 'trailing'), optional(TEXT, ' ')],
    ([text, length, side, filler], budget) => {
      const missing = Math.max(length - [...text].length, 0);
      budget.spend(missing * filler.length);
      const before = { trailing: 0, leading: missing, both: Math.floor(missing / 2) }[side];
      return filler.repeat(before) + text + filler.repeat(missing - before);
    },
  ),

  find: takes([SCANNED_TEXT, TEXT, optional(oneOf('leading', 'trailing'), 'leading')], ([text, wanted, where], budget) => {
    const parts = partsOf(text, wanted, where, budget);
    return parts.length === 1 ? '' : wanted + parts[1];
  }),
  replace: takes(
    [SCANNED_TEXT, SEPARATOR, TEXT, optional(oneOf('all', 'leading', 'trailing'), 'all')],
    ([text, old, replacement, where], budget) => joined(partsOf(text, old, where, budget), replacement, budget),
  ),
  split: takes([SCANNED_TEXT, SEPARATOR, SPLIT_OPTION], ([text, separator, option], budget) => {
    const parts = partsOf(text, separator, option.replace('_notrim', ''), budget);
    return option.endsWith('notrim') ? parts : parts.filter((part) => part !== '');
  }),
  tokens: [
    takes([SCANNED_TEXT, SCANNED_TEXT], ([text, separators]) => tokensOf(text, separators)),
    takes([SCANNED_TEXT, SCANNED_TEXT, oneOf('nocrlf')], ([text, separators]) => tokensOf(text, `${separators}\r\n`)),
  ],
};

/** Splits at the leading separator, at the trailing one, or else at all of them. */
function partsOf(text: string, separator: string, where: string, budget: Budget): string[] {
  // At worst, a search compares the whole separator at each position.
  budget.spend(Math.floor((text.length * separator.length) / 4));
  if (where !== 'leading' && where !== 'trailing') return text.split(separator);
  const at = where === 'leading' ? text.indexOf(separator) : text.lastIndexOf(separator);
  return at < 0 ? [text] : [text.slice(0, at), text.slice(at + separator.length)];
}

function joined(parts: readonly string[], separator: string, budget: Budget): string {
  budget.spend(parts.length * (COST.item + separator.length));
  return parts.join(separator);
}

function tokensOf(text: string, separators: string): string[] {
  const isSeparator = new Set(separators);
  const tokens: string[] = [];
  let start = 0;
  let at = 0;
  for (const character of text) {
    if (isSeparator.has(character)) {
      if (at > start) tokens.push(text.slice(start, at));
      start = at + character.length;
    }
    at += character.length;
  }
  if (at > start) tokens.push(text.slice(start));
  return tokens;
}

function characterOf(sequence: string): string {
  const named = ESCAPES.get(sequence);
  if (named !== undefined) return named;
  const code = Number.parseInt(sequence.slice(1), 16);
  if (code < 0xd800 || (code > 0xdfff && code <= 0x10ffff)) return String.fromCodePoint(code);
  throw new BadValue(`\\${sequence.slice(0, 10)} is not a valid escape`);
}
