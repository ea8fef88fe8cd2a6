import type { JSX } from 'preact';
import type { Declared } from '../../../src/admin/questions/amqp-fields.js';
import { ask, Problem } from '../../api/ask.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Field, type Outcome, TextArea, textOf } from '../../parts/form.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { NameLink, type NameLinkProps } from '../streams/stream-link.js';

/* What the pages about queues and exchanges share. */

export const AGAIN_MS = 5000;

export function QueueLink(props: NameLinkProps): JSX.Element {
  return <NameLink {...props} link={linkTo(['queues', props.tenant, props.name])} />;
}

/** The default exchange has the empty name, and is `amq.default` in an address. */
export function ExchangeLink(props: NameLinkProps): JSX.Element {
  const { tenant, name } = props;
  return <NameLink {...props} name={name || t.exchanges.unnamed} link={linkTo(['exchanges', tenant, name || 'amq.default'])} />;
}

export function PolicyLink({ name }: { readonly name: string }): JSX.Element {
  return (
    <a href={linkTo(['policies'])}>
      <ForeignText of={name} />
    </a>
  );
}

interface Featured {
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  readonly isExclusive?: boolean;
  readonly isInternal?: boolean;
}

/** Shows what differs from a plain durable queue or exchange. */
export function Features({ of }: { readonly of: Featured }): JSX.Element {
  return (
    <>
      {!of.isDurable && <Badge>{t.amqp.transient}</Badge>} {of.isExclusive && <Badge>{t.amqp.exclusive}</Badge>}{' '}
      {of.isAutoDelete && <Badge>{t.amqp.autoDelete}</Badge>} {of.isInternal && <Badge>{t.amqp.internal}</Badge>}
    </>
  );
}

export function TableText({ of }: { readonly of: Readonly<Record<string, unknown>> }): JSX.Element {
  const fields = Object.entries(of).map(([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`);
  return fields.length === 0 ? <span class="quiet">–</span> : <ForeignText of={fields.join(', ')} lengthMax={1000} />;
}

export function TableField({ name, label }: { readonly name: string; readonly label: string }): JSX.Element {
  return <TextArea name={name} label={label} hint={t.amqp.argumentsHint} rows={2} />;
}

/** Reads the lines `name=value` of a `TableField`. @throws Problem. */
export function tableOf(fields: FormData, field: string): Record<string, unknown> {
  const lines = textOf(fields, field)
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '');
  return Object.fromEntries(
    lines.map((line) => {
      const [name, value] = line.split(/=(.*)/);
      if (value === undefined) throw new Problem(1, t.amqp.notPair(line));
      if (/^\s*-?\d+\s*$/.test(value) && !Number.isSafeInteger(Number(value))) throw new Problem(1, t.amqp.tooLarge(name));
      return [name.trim(), typed(value.trim())];
    }),
  );
}

/** The reverse of `tableOf`. A text is quoted if it would otherwise be read back as something else. */
export function linesOf(table: Readonly<Record<string, unknown>>): string {
  const isPlain = (value: unknown): boolean => typeof value === 'string' && /^[\w.-]+$/.test(value) && typed(value) === value;
  return Object.entries(table)
    .map(([name, value]) => `${name}=${isPlain(value) ? value : JSON.stringify(value)}`)
    .join('\n');
}

function typed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

export function outcomeOf({ text, isNew, hasWarning }: Declared): Outcome {
  return isNew && !hasWarning ? text : { warning: text };
}

export interface PublishProps {
  readonly tenant: string;
  readonly exchange: string;
  /** Without it the dialog asks for one. */
  readonly routingKey?: string;
  readonly onDone?: () => void;
}

export function Publish({ tenant, exchange, routingKey, onDone }: PublishProps): JSX.Element {
  const onDo = async (fields: FormData): Promise<Outcome> => {
    const { isRouted } = await ask('amqp-publish', {
      tenant,
      exchange,
      routingKey: routingKey ?? textOf(fields, 'key'),
      payload: textOf(fields, 'payload'),
      properties: { delivery_mode: 2, headers: tableOf(fields, 'headers') },
    });
    onDone?.();
    return isRouted ? t.amqp.published : { warning: t.amqp.unrouted };
  };
  return (
    <AskFirst isMain action={t.amqp.publish} submit={t.amqp.publishSubmit} about={t.amqp.publishAbout} onDo={onDo}>
      {routingKey === undefined && <Field name="key" label={t.amqp.routingKey} maxLength={255} />}
      <TextArea name="payload" label={t.amqp.payload} rows={5} />
      <TableField name="headers" label={t.amqp.headers} />
    </AskFirst>
  );
}
