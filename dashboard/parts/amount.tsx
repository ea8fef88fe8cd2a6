import type { JSX } from 'preact';
import { useId } from 'preact/hooks';
import { t } from '../texts/texts.js';
import { Hint, textOf } from './form.js';

/*
  A number with a choice of unit. Values go in and come out as bytes or milliseconds.

    <Amount name="retentionMs" label="Retention time" kind="duration" defaultValue={86_400_000} placeholder="No limit" />
    amountOf(fields, 'retentionMs')  // 86400000, or null if the field is empty
*/

const UNITS = {
  size: { B: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 },
  sizeRate: { 'B/s': 1, 'KiB/s': 2 ** 10, 'MiB/s': 2 ** 20, 'GiB/s': 2 ** 30 },
  duration: { ms: 1, seconds: 1000, minutes: 60_000, hours: 3_600_000, days: 86_400_000 },
} as const;
/** The unit of an empty field. */
const USUAL_FACTORS = { size: 2 ** 30, sizeRate: 2 ** 20, duration: 3_600_000 } as const;

export interface AmountProps {
  readonly name: string;
  readonly label: string;
  readonly kind: keyof typeof UNITS;
  /** Shown in the largest unit that divides it. Null leaves the field empty. */
  readonly defaultValue?: number | null;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly hint?: string;
}

export function Amount({ name, label, kind, defaultValue = null, placeholder = '', required = false, hint }: AmountProps): JSX.Element {
  const id = useId();
  const units = Object.entries<number>(UNITS[kind]);
  const factor = defaultValue ? (units.findLast(([, size]) => defaultValue % size === 0)?.[1] ?? 1) : USUAL_FACTORS[kind];
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <div class="with-unit">
        <input
          id={id}
          name={name}
          type="number"
          min={0}
          step="any"
          required={required}
          placeholder={placeholder}
          defaultValue={defaultValue === null ? '' : String(defaultValue / factor)}
          aria-describedby={hint && `${id}-hint`}
        />
        <select name={`${name}-unit`} aria-label={t.parts.unitOf(label)}>
          {units.map(([unit, size]) => (
            <option key={unit} value={size} ref={size === factor ? selectByDefault : null}>
              {unit}
            </option>
          ))}
        </select>
      </div>
      <Hint id={id} text={hint} />
    </div>
  );
}

/** Unlike `selected`, the default does not undo the user's choice when the form renders again. */
function selectByDefault(option: HTMLOptionElement | null): void {
  if (option !== null) option.defaultSelected = true;
}

/** Returns bytes or milliseconds, or null if the field is empty. */
export function amountOf(fields: FormData, name: string): number | null {
  const text = textOf(fields, name);
  return text === '' ? null : Math.round(Number(text) * Number(textOf(fields, `${name}-unit`)));
}
