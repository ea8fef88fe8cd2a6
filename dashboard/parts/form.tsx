import type { ComponentChildren, InputHTMLAttributes, JSX, TargetedInputEvent, TargetedSubmitEvent } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { Problem } from '../api/ask.js';
import { t } from '../texts/texts.js';
import { ProblemNotice } from './notice.js';

/*
  Fields with their labels, and forms that report their result. A form has one column, unless it `isInline`.

    <Form submit="Add" onSubmit={async (fields) => { await ask('mqtt-user-put', ...); return 'Added.'; }}>
      <Field name="name" label="Name" required />
      <Choice name="action" label="Action" options={[['publish', 'Publish'], ['subscribe', 'Subscribe']]} />
    </Form>
*/

export interface FieldProps {
  readonly name: string;
  readonly label: string;
  readonly type?: 'text' | 'search' | 'password' | 'number' | 'datetime-local';
  readonly defaultValue?: string | number;
  readonly required?: boolean;
  readonly min?: number;
  readonly max?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly placeholder?: string;
  /** What a browser may fill in. */
  readonly autocomplete?: 'off' | 'username' | 'current-password' | 'new-password';
  readonly onInput?: (event: TargetedInputEvent<HTMLInputElement>) => void;
  readonly hint?: string;
  /** Shown at the end of the field, such as `messages/s`. `Amount` offers a choice of units. */
  readonly unit?: string;
  /** Offered while one types. */
  readonly suggestions?: readonly string[];
}

export function Field({ name, label, hint, unit, suggestions, type = 'text', autocomplete = 'off', ...input }: FieldProps): JSX.Element {
  const id = useId();
  // Preact's types want one element for each `type`.
  const attributes = {
    id,
    name,
    type,
    autocomplete,
    spellcheck: false,
    ...input,
    ...(suggestions === undefined ? {} : { list: `${id}-list` }),
    'aria-describedby': [unit && `${id}-unit`, hint && `${id}-hint`].filter(Boolean).join(' ') || undefined,
  } as InputHTMLAttributes<HTMLInputElement>;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <div class="with-unit">
        <input {...attributes} />
        {unit && <span id={`${id}-unit`}>{unit}</span>}
      </div>
      {suggestions && (
        <datalist id={`${id}-list`}>
          {suggestions.map((text) => (
            <option key={text} value={text} />
          ))}
        </datalist>
      )}
      <Hint id={id} text={hint} />
    </div>
  );
}

/** The line below the field with this id. */
export function Hint({ id, text }: { readonly id: string; readonly text: string | undefined }): JSX.Element | null {
  return text ? <small id={`${id}-hint`}>{text}</small> : null;
}

export interface TextAreaProps {
  readonly name: string;
  readonly label: string;
  readonly rows?: number;
  readonly defaultValue?: string;
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly hint?: string;
}

export function TextArea({ label, hint, rows = 3, ...area }: TextAreaProps): JSX.Element {
  const id = useId();
  return (
    <div class="field whole">
      <label for={id}>{label}</label>
      <textarea id={id} rows={rows} spellcheck={false} aria-describedby={hint && `${id}-hint`} {...area} />
      <Hint id={id} text={hint} />
    </div>
  );
}

export interface ChoiceProps {
  readonly name: string;
  readonly label: string;
  readonly options: readonly (readonly [value: string, text: string])[];
  readonly value?: string;
  readonly hint?: string;
  readonly onChange?: (value: string) => void;
}

export function Choice({ name, label, options, value, hint, onChange }: ChoiceProps): JSX.Element {
  const id = useId();
  // Without `onChange`, `value` is only the default, and rendering the form again must not undo the user's choice.
  const [chosen, choose] = useState<string | null>(null);
  const shown = onChange === undefined ? (chosen ?? value) : value;
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select
        id={id}
        name={name}
        aria-describedby={hint && `${id}-hint`}
        onChange={(event) => (onChange ?? choose)(event.currentTarget.value)}
      >
        {options.map(([word, text]) => (
          <option key={word} value={word} selected={word === shown}>
            {text}
          </option>
        ))}
      </select>
      <Hint id={id} text={hint} />
    </div>
  );
}

export interface TickProps {
  readonly name: string;
  readonly label: string;
  readonly defaultChecked?: boolean;
  readonly onChange?: (isTicked: boolean) => void;
}

export function Tick({ name, label, defaultChecked = false, onChange }: TickProps): JSX.Element {
  return (
    <label class="tick">
      <input type="checkbox" name={name} defaultChecked={defaultChecked} onChange={(event) => onChange?.(event.currentTarget.checked)} />{' '}
      {label}
    </label>
  );
}

/** Filters a list a moment after the last key. */
export function FilterField({
  label,
  value,
  onFilter,
}: {
  readonly label: string;
  readonly value: string;
  readonly onFilter: (text: string) => void;
}): JSX.Element {
  const timer = useRef(0);
  const applied = useRef({ text: value, key: 0 });
  const onInput = (event: TargetedInputEvent<HTMLInputElement>): void => {
    const text = event.currentTarget.value.trim();
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => {
      applied.current = { ...applied.current, text };
      onFilter(text);
    }, 250);
  };
  useEffect(() => () => clearTimeout(timer.current), []);
  // A link may change the filter without this field, which is then replaced by one with the new text.
  if (value !== applied.current.text) applied.current = { text: value, key: applied.current.key + 1 };
  return <Field key={applied.current.key} name="filter" type="search" label={label} defaultValue={value} onInput={onInput} />;
}

/** A hidden field that keeps the value which the form was opened with, such as a revision, while the page behind it is refreshed. */
export function Opened({ value }: { readonly value: unknown }): JSX.Element {
  const [first] = useState(JSON.stringify(value ?? null));
  return <input type="hidden" name="expected" value={first} />;
}

/** Reads an `Opened` field. */
export function openedOf<Value = number>(fields: FormData): NoInfer<Value> {
  return JSON.parse(textOf(fields, 'expected'));
}

/** The result of a form, as a sentence or a warning. */
export type Outcome = string | { readonly warning: string };

export function OutcomeText({ of }: { readonly of: Outcome }): JSX.Element {
  return (
    <span role="status" class={typeof of === 'string' ? 'done' : 'done warned'}>
      {typeof of === 'string' ? of : of.warning}
    </span>
  );
}

export interface FormProps {
  readonly submit: string;
  /** @returns what it did, in a sentence. @throws Problem: it is shown. */
  readonly onSubmit: (fields: FormData) => Promise<Outcome>;
  readonly class?: string;
  /** It takes something away. */
  readonly isDanger?: boolean;
  /** Puts the fields and the button in one row, for short queries without hints. */
  readonly isInline?: boolean;
  /** The form cannot be submitted now. A notice in it should say why. */
  readonly isDisabled?: boolean;
  /** More buttons, beside the one that submits. */
  readonly buttons?: ComponentChildren;
  /** Gets all fields after each edit, for a preview. */
  readonly onEdit?: ((fields: FormData) => void) | undefined;
  readonly children?: ComponentChildren;
}

export function Form({
  submit,
  onSubmit,
  class: name = '',
  isDanger = false,
  isInline = false,
  isDisabled = false,
  buttons,
  onEdit,
  children,
}: FormProps): JSX.Element {
  const [state, setState] = useState<{ isBusy: boolean; done: Outcome; problem: Problem | null }>({
    isBusy: false,
    done: '',
    problem: null,
  });
  const onForm = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    if (state.isBusy || isDisabled) return;
    const fields = new FormData(event.currentTarget);
    setState({ isBusy: true, done: '', problem: null });
    try {
      setState({ isBusy: false, done: await onSubmit(fields), problem: null });
    } catch (error) {
      const problem = error instanceof Problem && error.status !== 0 ? error.inForm() : new Problem(1, t.parts.notDone);
      setState({ isBusy: false, done: '', problem });
    }
  };
  const onInput = (event: TargetedInputEvent<HTMLFormElement>): void => {
    // An input event precedes the change event of a choice, and rendering in between would undo the choice.
    if (state.done !== '') setTimeout(() => setState((before) => ({ ...before, done: '' })));
    onEdit?.(new FormData(event.currentTarget));
  };
  return (
    <form class={isInline ? `inline ${name}` : name} onSubmit={onForm} onInput={onInput}>
      {children}
      <ProblemNotice problem={state.problem} />
      <div class="buttons">
        <button type="submit" class={isDanger ? 'main danger' : 'main'} aria-disabled={state.isBusy || isDisabled}>
          {submit}
        </button>
        {buttons}
        <OutcomeText of={state.done} />
      </div>
    </form>
  );
}

/** Text of a field. */
export function textOf(fields: FormData, name: string): string {
  const value = fields.get(name);
  return typeof value === 'string' ? value : '';
}

/** The number in a field or a query parameter; undefined if it is empty or absent. */
export function numberIn(text: string | null): number | undefined {
  return text ? Number(text) : undefined;
}
