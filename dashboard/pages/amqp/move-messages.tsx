import type { JSX } from 'preact';
import type { AmqpQueue } from '../../../src/admin/questions/amqp-queues.js';
import { ask } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Field, type Outcome, textOf } from '../../parts/form.js';
import { count } from '../../parts/numbers.js';
import { t } from '../../texts/texts.js';

export interface MoveMessagesProps {
  readonly of: AmqpQueue;
  readonly onMoved: () => void;
}

/** Without a target, each dead letter returns to its own queue. */
async function move({ of: { tenant, name }, onMoved }: MoveMessagesProps, fields: FormData): Promise<Outcome> {
  const target = textOf(fields, 'target');
  let total = 0;
  const moveUpTo = async (limit: number | null): Promise<Outcome> => {
    const { moved, remaining, obstacle } = await ask('amqp-queue-move', { tenant, name, target, count: limit });
    total += moved;
    onMoved();
    if (obstacle !== null) return { warning: t.queues.moveStopped(count(total), count(remaining), obstacle) };
    return remaining > 0 ? await moveUpTo(remaining) : t.queues.moved(count(total));
  };
  const limit = textOf(fields, 'count');
  return await moveUpTo(limit === '' ? null : Number(limit));
}

export function MoveMessages(props: MoveMessagesProps): JSX.Element {
  return (
    <AskFirst action={t.queues.move} submit={t.queues.moveSubmit} about={t.queues.moveAbout} onDo={(fields) => move(props, fields)}>
      <Field name="target" label={t.queues.target} hint={t.queues.targetHint} maxLength={255} />
      <Field name="count" type="number" label={t.queues.count} hint={t.queues.moveCountHint} min={1} />
    </AskFirst>
  );
}

export function ReturnDeadLetters({ onDone, ...props }: MoveMessagesProps & { readonly onDone: (outcome: string) => void }): JSX.Element {
  const onDo = async (fields: FormData): Promise<string> => {
    const outcome = await move(props, fields);
    onDone(typeof outcome === 'string' ? outcome : outcome.warning);
    return '';
  };
  return (
    <AskFirst action={t.deaths.moveBack} submit={t.queues.moveSubmit} about={t.deaths.moveBackAbout} onDo={onDo}>
      <Field name="count" type="number" label={t.queues.count} hint={t.queues.moveCountHint} min={1} />
    </AskFirst>
  );
}
