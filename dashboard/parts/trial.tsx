import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Problem } from '../api/ask.js';
import { t } from '../texts/texts.js';
import { ProblemNotice } from './notice.js';

/*
  A button inside a form that tries the fields out without saving them, and shows the result below itself.

    <Trial action="Test" onTry={async (fields) => <Findings of={await change('POST', ...)} />} />
*/

export interface TrialProps {
  readonly action: string;
  /** The form's required fields must be filled in first. */
  readonly needsAllFields?: boolean;
  /** @throws Problem: it is shown. */
  readonly onTry: (fields: FormData) => Promise<ComponentChildren>;
}

export function Trial({ action, needsAllFields = false, onTry }: TrialProps): JSX.Element {
  const [isBusy, setIsBusy] = useState(false);
  const [result, setResult] = useState<ComponentChildren>(null);
  const run = async (form: HTMLFormElement | null): Promise<void> => {
    if (isBusy || form === null || (needsAllFields && !form.reportValidity())) return;
    const edited = new AbortController();
    // The result is about the fields as they are now, so it goes with the next edit.
    form.addEventListener('input', () => edited.abort(), { once: true });
    edited.signal.onabort = () => setTimeout(() => setResult(null));
    setIsBusy(true);
    try {
      const found = await onTry(new FormData(form));
      if (!edited.signal.aborted) setResult(found);
    } catch (error) {
      setResult(
        <ProblemNotice problem={error instanceof Problem && error.status !== 0 ? error.inForm() : new Problem(1, t.parts.notTested)} />,
      );
    }
    setIsBusy(false);
  };
  return (
    <div>
      <button type="button" aria-disabled={isBusy} onClick={(event) => run(event.currentTarget.form)}>
        {action}
      </button>
      <div class="stack trial-result" aria-live="polite">
        {isBusy ? t.parts.testing : result}
      </div>
    </div>
  );
}
