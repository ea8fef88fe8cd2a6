import { BadValue, type Value } from '../../base/values.js';
import { type Budget, COST } from '../values/budget.js';
import { asInteger, asNumber, mismatch, printed } from '../values/conversions.js';
import { fixedText, nearestDouble } from '../values/numbers.js';

/** `~Width.Precision.PaddingControl`, as in Erlang's io:format. */
const SEQUENCE = /~(-?\d{1,6})?(?:\.(\d{1,2})?(?:\.(.))?)?[tl]?(.?)/gs;

/** Unlike Erlang, it never cuts a value that is wider than its field. @throws BadValue. */
export function sprintf(format: string, values: readonly Value[], budget: Budget): string {
  let result = '';
  let copied = 0;
  let used = 0;
  for (const match of format.matchAll(SEQUENCE)) {
    const [sequence, widthText = '0', precision, padding = ' ', control] = match;
    const width = Number(widthText);
    budget.spend(COST.conversion + Math.abs(width));
    let text = control === 'n' ? '\n' : '~';
    if (control !== 'n' && control !== '~') {
      if (used === values.length) throw new BadValue('the format needs more arguments');
      budget.spendOn(values[used]);
      text = formatted(values[used], control, precision === undefined ? null : Number(precision), budget);
      used += 1;
    }
    result += format.slice(copied, match.index) + (width < 0 ? text.padEnd(-width, padding) : text.padStart(width, padding));
    copied = match.index + sequence.length;
  }
  if (used < values.length) throw new BadValue('the format has too many arguments');
  return result + format.slice(copied);
}

function formatted(value: Value, control: string, precision: number | null, budget: Budget): string {
  switch (control) {
    case 's':
      return precision === null ? printed(value, budget) : [...printed(value, budget).slice(0, 2 * precision)].slice(0, precision).join('');
    case 'p':
    case 'w':
      return printed(value, budget);
    case 'f':
      return fixedText(asNumber(value), precision ?? 6);
    case 'e':
      return nearestDouble(asNumber(value)).toExponential(Math.max((precision ?? 6) - 1, 0));
    case 'b':
    case 'B': {
      const base = precision ?? 10;
      const digits = base >= 2 && base <= 36 ? BigInt(asInteger(value)).toString(base) : mismatch('a base from 2 to 36', base);
      return control === 'B' ? digits.toUpperCase() : digits;
    }
    case 'c': {
      const code = asInteger(value);
      return code >= 0 && code <= 0x10ffff ? String.fromCodePoint(Number(code)) : mismatch('a code point', code);
    }
    default:
      throw new BadValue(`~${control} is not supported; use ~s, ~p, ~w, ~f, ~e, ~b, ~B, ~c, ~n or ~~`);
  }
}
