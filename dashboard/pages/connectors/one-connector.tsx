import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { ConnectorDetails, ConnectorSaved } from '../../../src/admin/questions/connector-forms.js';
import { ask } from '../../api/ask.js';
import { useAnswer } from '../../api/use-answer.js';
import { AskFirst } from '../../parts/ask-first.js';
import { Badge } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Tick, textOf } from '../../parts/form.js';
import { type ChartPlan, History } from '../../parts/history.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, duration, moment, rate, withZone } from '../../parts/numbers.js';
import { Box, Facts, type FactsProps, Page } from '../../parts/page.js';
import { Stats } from '../../parts/stats.js';
import { Tabs, tabOf } from '../../parts/tabs.js';
import { goTo, linkTo, type PlaceProps } from '../../shell/route.js';
import { t } from '../../texts/texts.js';
import { ConnectorDialog, FromField } from './connector-dialog.js';
import { AGAIN_MS, isFailing, type Kind, OriginBadge, PAGE_OF, RuleLink, SourceText, StateBadge } from './connector-parts.js';
import { DeadLetters } from './dead-letters.js';
import { Findings } from './findings.js';
import { Positions } from './positions.js';

interface ConnectorProps {
  readonly of: ConnectorDetails;
}

export function SinkPage(place: PlaceProps): JSX.Element {
  return <Connector kind="sink" {...place} />;
}

export function SourcePage(place: PlaceProps): JSX.Element {
  return <Connector kind="source" {...place} />;
}

function Connector({ kind, rest, query }: PlaceProps & { readonly kind: Kind }): JSX.Element {
  const [tenant, name = ''] = rest;
  const [isDeleting, setIsDeleting] = useState(false);
  const [saved, setSaved] = useState<ConnectorSaved | null>(null);
  const [done, setDone] = useState('');
  const { value: connector, problem, again } = useAnswer(isDeleting ? null : `${kind}-show`, { name, tenant }, { everyMs: AGAIN_MS });
  const parent = { title: t[kind].title, link: linkTo([PAGE_OF[kind]]) };
  const onDone = (text: string, answer: ConnectorSaved | null = null): void => {
    setDone(text);
    setSaved(answer);
    again();
  };
  const onDelete = async (fields: FormData): Promise<string> => {
    setIsDeleting(true);
    try {
      await ask(`${kind}-delete`, { name, tenant, withDeadLetters: fields.has('withDeadLetters') });
    } catch (error) {
      setIsDeleting(false);
      throw error;
    }
    goTo(parent.link);
    return '';
  };
  const actions = connector && (
    <>
      <Controls of={connector} onDone={onDone} />
      {connector.origin === 'command' && (
        <>
          <ConnectorDialog kind={kind} of={connector} onSaved={(answer) => onDone(answer.text, answer)} />
          <AskFirst isForAdmins isDanger action={t.words.delete} about={t[kind].deleteAbout} onDo={onDelete}>
            {connector.deadLettersWaiting > 0 && (
              <Tick name="withDeadLetters" label={t.deadLetters.deleteToo(count(connector.deadLettersWaiting))} />
            )}
          </AskFirst>
        </>
      )}
    </>
  );
  const badges = connector && (
    <>
      <StateBadge of={connector} /> {connector.type && <Badge>{connector.type}</Badge>} <OriginBadge of={connector} />
    </>
  );
  const tab = tabOf(query, ['definition', 'history', 'dead-letters', 'positions']);
  const tabs = [
    { name: 'definition', title: t.connectors.definition },
    { name: 'history', title: t.charts.history },
    { name: 'dead-letters', title: t.deadLetters.title, count: connector?.deadLettersWaiting },
    ...(kind === 'sink' ? [{ name: 'positions', title: t.connectors.positions }] : []),
  ];
  return (
    <Page
      title={name}
      parent={parent}
      badges={badges}
      about={
        <span role="status" class="done">
          {done}
        </span>
      }
      actions={actions}
    >
      <ProblemNotice problem={problem} />
      <Findings of={saved} />
      {connector !== null && (
        <>
          <Incident title={t.connectors.lastError} of={connector.lastError} class={isFailing(connector) ? 'notice bad' : 'quiet'} />
          <Incident title={t.connectors.lastGap} of={connector.lastGap} class="notice warning" />
          {connector.withoutReading && (
            <Incident
              title={t.rowPreview.lastWithoutReading}
              of={connector.withoutReading}
              class={connector.withoutReading.isRecent ? 'notice warning' : 'quiet'}
            />
          )}
          {connector.upgradeAdvice && (
            <p class="notice warning">
              {connector.upgradeAdvice.text} <code>{connector.upgradeAdvice.command}</code>
            </p>
          )}
          <Figures of={connector} />
          <Tabs label={t.connectors.sections} current={tab} tabs={tabs} />
          {tab === 'definition' && <Definition of={connector} />}
          {tab === 'dead-letters' && !isDeleting && <DeadLetters of={connector} onDone={onDone} />}
          {tab === 'history' && <History kind={kind} tenant={tenant} name={name} charts={chartsOf(kind)} />}
          {tab === 'positions' && <Positions of={connector} />}
        </>
      )}
    </Page>
  );
}

function chartsOf(kind: Kind): ChartPlan[] {
  const { throughput, read, unread, age, oldest } = t.connectors.charts;
  const flow = [
    { series: 'records', name: read },
    { series: 'rows', name: t[kind].rows },
    { series: 'deadLetters', name: t.deadLetters.title, colour: 'bad' },
  ];
  return [
    { title: throughput, format: rate, lines: flow },
    { title: t.consumers.lag, format: count, lines: [{ series: 'lag', name: unread }] },
    { title: age, format: duration, lines: [{ series: 'lagMs', name: oldest }] },
  ];
}

function Controls({ of, onDone }: ConnectorProps & { readonly onDone: (text: string) => void }): JSX.Element {
  const { kind, tenant, name, state } = of;
  const order = (verb: 'pause' | 'resume' | 'reset') => async (fields: FormData) => {
    const from = withZone(textOf(fields, 'from')) || undefined;
    const { text } = await ask(`${kind}-${verb}`, { name, tenant, from });
    onDone(text);
    return '';
  };
  const onSkip = async (): Promise<string> => {
    onDone((await ask('sink-skip', { name, tenant })).text);
    return '';
  };
  return (
    <>
      {kind === 'sink' && isFailing(of) && <AskFirst action={t.connectors.skip} about={t.connectors.skipAbout} onDo={onSkip} />}
      {state === 'paused' ? (
        <AskFirst isMain action={t.connectors.resume} about={t.connectors.resumeAbout} onDo={order('resume')} />
      ) : (
        <AskFirst action={t.connectors.pause} about={t[kind].pauseAbout} onDo={order('pause')} />
      )}
      <AskFirst isForAdmins action={t.connectors.reset} about={t[kind].resetAbout} onDo={order('reset')}>
        {kind === 'sink' && <FromField />}
      </AskFirst>
    </>
  );
}

interface IncidentProps {
  readonly title: string;
  readonly of: ConnectorDetails['lastError'];
  readonly class: string;
}

function Incident({ title, of, class: name }: IncidentProps): JSX.Element | null {
  if (of === null) return null;
  return (
    <p class={name}>
      <strong>{`${title}, ${moment(of.atMs)}:`}</strong> <ForeignText of={of.text} lengthMax={1000} />
    </p>
  );
}

function Figures({ of: { kind, lag, lagMs, counts, deadLettersWaiting, withoutReading } }: ConnectorProps): JSX.Element {
  return (
    <Stats
      stats={[
        { label: t.consumers.lag, value: count(lag), about: lag > 0 && lagMs > 0 && t.connectors.oldest(duration(lagMs)) },
        { label: t[kind].rows, value: count(counts.rows), about: t.connectors.recordsRead(count(counts.records)) },
        {
          label: t.deadLetters.title,
          value: count(deadLettersWaiting),
          about: t.connectors.inAll(count(counts.deadLetters)),
          tone: deadLettersWaiting > 0 ? 'warning' : 'plain',
        },
        { label: t.connectors.missed, value: count(counts.missed), tone: counts.missed > 0 ? 'bad' : 'plain' },
        ...(withoutReading
          ? [
              {
                label: t.rowPreview.withoutReading,
                value: count(withoutReading.rows),
                tone: withoutReading.isRecent ? 'warning' : 'plain',
              } as const,
            ]
          : []),
      ]}
    />
  );
}

function Definition({ of }: ConnectorProps): JSX.Element {
  const { kind, tenant, url, node = '', filters, streams, rule, sql, fromMs, untilMs, options, secrets } = of;
  const { inputs } = t.connectors;
  const texts = [
    [t.connectors.url, url],
    [t.words.tenant, tenant],
    [t.words.node, node],
    [inputs.filters, filters.join(', ')],
    [inputs.streams, streams.join(', ')],
    [t.connectors.from, kind === 'source' ? '' : fromMs === 0 ? t.connectors.earliest : moment(fromMs)],
    [t.connectors.until, untilMs === null ? '' : moment(untilMs)],
    ...Object.entries(options),
    ...Object.entries(secrets).map(([option, name]) => [option, t.connectors.secretNamed(name)]),
  ];
  const facts: FactsProps['facts'] = texts
    .filter(([, text]) => text !== '')
    .map(([name, text]) => [name, <ForeignText key={name} of={text} />]);
  return (
    <Box title={t.connectors.definition}>
      <Facts facts={rule === '' ? facts : [...facts, [inputs.rule, <RuleLink key={rule} tenant={tenant} name={rule} />]]} />
      {sql !== '' && <SourceText of={sql} />}
    </Box>
  );
}
