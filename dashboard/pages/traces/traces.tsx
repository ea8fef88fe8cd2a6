import type { JSX } from 'preact';
import type { TraceListRow } from '../../../src/admin/questions/mqtt-traces.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { Empty } from '../../parts/empty.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, textOf } from '../../parts/form.js';
import { List, useList } from '../../parts/list.js';
import { duration, moment, size } from '../../parts/numbers.js';
import { Page } from '../../parts/page.js';
import { linkTo } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { TenantField } from '../streams/streams.js';

const AGAIN_MS = 3000;
export const TRACES_MAX = 1000;

/** Packets of one client, topic or address, written down for a while. */
export function TracesPage(): JSX.Element {
  const list = useList('mqtt-trace-list', {}, AGAIN_MS);
  const onStart = async (fields: FormData): Promise<string> => {
    const { text } = await startTrace(
      textOf(fields, 'name'),
      textOf(fields, 'kind'),
      textOf(fields, 'value'),
      textOf(fields, 'tenant'),
      fields,
    );
    list.again();
    return text;
  };
  const onEnd = async ({ name, isRunning }: TraceListRow): Promise<string> => {
    const { text } = await ask(isRunning ? 'mqtt-trace-stop' : 'mqtt-trace-delete', { name });
    list.again();
    return text;
  };
  const start = (
    <AskFirst isMain submit={t.traces.submit} action={t.traces.start} about={t.traces.startAbout} onDo={onStart}>
      <Field name="name" label={t.traces.name} required maxLength={64} />
      <Choice name="kind" label={t.traces.kind} options={Object.entries(t.traces.kinds)} />
      <Field name="value" label={t.traces.value} hint={t.traces.valueHint} required />
      <TenantField />
      <TraceLimits />
    </AskFirst>
  );
  return (
    <Page title={t.traces.title} about={t.traces.about} actions={start}>
      <List
        list={list}
        caption={t.traces.title}
        empty={<Empty title={t.traces.none} about={t.traces.noneAbout} />}
        keyOf={({ name }) => name}
        columns={[
          {
            name: t.traces.name,
            cell: ({ name }) => <a href={linkTo(['traces', name])}>{name}</a>,
          },
          { name: t.traces.of, cell: ({ of }) => of && <ForeignText of={of} lengthMax={80} /> },
          {
            name: t.words.state,
            cell: ({ isRunning, endsAtMs, changedAtMs }) =>
              isRunning ? (
                <Badge tone="good">{t.traces.running(duration((endsAtMs ?? Date.now()) - Date.now()))}</Badge>
              ) : (
                t.traces.ended(moment(changedAtMs))
              ),
          },
          { name: t.words.size, isNumber: true, cell: ({ bytes }) => size(bytes) },
          {
            name: t.words.actions,
            isActions: true,
            cell: (trace) =>
              trace.isRunning ? (
                <AskFirst action={t.traces.stop} about={t.traces.stopAbout} onDo={() => onEnd(trace)} />
              ) : (
                <AskFirst action={t.words.delete} about={t.traces.deleteAbout} isDanger onDo={() => onEnd(trace)} />
              ),
          },
        ]}
      />
    </Page>
  );
}

/** The field for the name of a trace. It suggests a valid one that is not taken. */
export function TraceName({ of }: { readonly of: string }): JSX.Element {
  const taken = useAnswer('mqtt-trace-list', { limit: TRACES_MAX }).value?.items.map(({ name }) => name) ?? [];
  const stem =
    of
      .replace(/[^\w.-]+/g, '-')
      .replace(/^[._-]+/, '')
      .slice(0, 58) || 'trace';
  let name = stem;
  for (let number = 2; taken.includes(name); number += 1) name = `${stem}-${number}`;
  return <Field name="name" label={t.traces.name} required maxLength={64} defaultValue={name} />;
}

/** Fields of each trace that starts. */
export function TraceLimits(): JSX.Element {
  return (
    <>
      <Field name="minutes" type="number" min={1} max={1440} defaultValue={10} label={t.traces.duration} unit={t.traces.minutes} />
      <Field
        name="payload"
        type="number"
        min={0}
        max={4096}
        defaultValue={0}
        label={t.traces.payload}
        unit={t.traces.bytes}
        hint={t.traces.payloadHint}
      />
    </>
  );
}

/** @throws Problem. */
export function startTrace(
  name: string,
  kind: string,
  value: string,
  tenant: string,
  limits: FormData,
): Promise<{ readonly text: string }> {
  const seconds = Number(textOf(limits, 'minutes')) * 60;
  return ask('mqtt-trace-start', { name, kind, value, tenant, seconds, payloadBytesMax: Number(textOf(limits, 'payload')) });
}
