import type { JSX } from 'preact';
import type { EvacuationRow } from '../../../src/admin/questions/evacuation.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { Field, textOf } from '../../parts/form.js';
import { count } from '../../parts/numbers.js';
import { t } from '../../texts/texts.js';

interface EvacuateProps {
  /** Undefined for a node that has no clients by its roles, or does not answer. */
  readonly row: EvacuationRow | undefined;
  readonly onChanged: () => void;
}

/** The connections of a node, with the button that begins or cancels its evacuation. */
export function Evacuate({ row, onChanged }: EvacuateProps): JSX.Element | null {
  if (row === undefined) return null;
  const { node, state, connections, connectionsAtStart } = row;
  const texts = t.evacuation;
  const begin = async (fields: FormData): Promise<string> => {
    await ask('node-evacuate', { node, rate: Number(textOf(fields, 'rate')), willDelaySeconds: Number(textOf(fields, 'willDelay')) });
    onChanged();
    return '';
  };
  const cancel = async (): Promise<string> => {
    await ask('node-evacuation-cancel', { node });
    onChanged();
    return '';
  };
  if (state === 'serving') {
    return (
      <>
        {count(connections)}{' '}
        <AskFirst key="begin" action={texts.begin} about={texts.beginAbout(node)} isDanger isForAdmins onDo={begin}>
          <Field name="rate" label={texts.rate} unit={texts.rateUnit} type="number" min={1} max={100_000} defaultValue={500} required />
          <Field
            name="willDelay"
            label={texts.willDelay}
            unit={texts.seconds}
            hint={texts.willHint}
            type="number"
            min={0}
            max={86_400}
            defaultValue={30}
            required
          />
        </AskFirst>
      </>
    );
  }
  return (
    <>
      <Badge tone="warning">
        {state === 'evacuated' ? texts.evacuated : texts.left(count(connections), count(connectionsAtStart ?? 0))}
      </Badge>{' '}
      <AskFirst key="cancel" action={texts.cancel} about={texts.cancelAbout(node)} isForAdmins onDo={cancel} />
    </>
  );
}
