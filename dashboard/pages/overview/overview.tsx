import type { JSX } from 'preact';
import type { ConsumerPage } from '../../../src/admin/questions/consumers.js';
import type { OverviewPage as NodeNow } from '../../../src/admin/questions/overview.js';
import { useLive } from '../../api/live.js';
import { useAnswer } from '../../api/use-answer.js';
import { protocolName } from '../../parts/badge.js';
import { linkToCause } from '../../parts/causes.js';
import { Field, Form, textOf } from '../../parts/form.js';
import { ChartGrid, Charts, usePeriod } from '../../parts/history.js';
import { ProblemNotice } from '../../parts/notice.js';
import { count, duration, moment, rate, size, sizeRate } from '../../parts/numbers.js';
import { Box, Page, Silent } from '../../parts/page.js';
import { type Stat, Stats } from '../../parts/stats.js';
import { isOfAll } from '../../shell/operator.js';
import { goTo, linkTo } from '../../shell/route.js';
import { useTenant } from '../../shell/tenant.js';
import { t } from '../../texts/texts.js';
import { ActiveAlarm } from '../alarms/active-alarm.js';
import { TenantField } from '../streams/streams.js';
import { BusiestClients } from './busiest.js';
import { Disk, diskStat } from './disk.js';
import { causesOf, Drops, toneOf } from './drops.js';
import { LaggingConsumers, lagStat } from './lag.js';
import { resourceCharts, trafficCharts } from './node-charts.js';
import { Nodes } from './nodes.js';
import { Shards } from './shards.js';

const NOW_MS = 2000;
const CHARTS_MS = 5000;
/** Clients send and fetch in batches, so the rates of single seconds are too jagged to read. */
const STEP_SECONDS = 5;
const ALARMS_SHOWN = 3;
const CONSUMERS_SHOWN = 5;

export function OverviewPage(): JSX.Element {
  return isOfAll() ? <NodeOverview /> : <TenantOverview />;
}

/** The figures of the node include other tenants, so an operator of one tenant gets that tenant's own. */
function TenantOverview(): JSX.Element {
  const tenant = useTenant();
  const { value, problem } = useAnswer('tenant-usage-list', { tenant }, { everyMs: CHARTS_MS });
  const consumers = useAnswer('consumer-list', { tenant, sort: 'lag', limit: CONSUMERS_SHOWN }, { everyMs: CHARTS_MS });
  const usage = value?.items.at(0)?.usage;
  const stats: Stat[] = [
    {
      label: t.overview.messagesIn,
      value: rate(usage?.messagesPerSecond),
      about: sizeRate(usage?.bytesPerSecond),
      link: linkToCause('busiest'),
    },
    { label: t.overview.connections, value: count(usage?.connections), link: linkToCause('clients') },
    lagStat(consumers.value),
    { label: t.overview.stored, value: size(usage?.storageBytes) },
  ];
  return (
    <Page title={t.overview.title}>
      <ProblemNotice problem={problem} />
      <Silent of={value} />
      <Stats stats={stats} />
      <div class="boxes pairs">
        <BusiestClients />
        <LaggingConsumers consumers={consumers} />
        <WhyNot />
      </div>
    </Page>
  );
}

/** The state of the node, with a link from each problem to its cause. */
function NodeOverview(): JSX.Element {
  const tenant = useTenant();
  const [seconds, setSeconds] = usePeriod();
  const { value: now, problem } = useAnswer('overview', {}, { everyMs: NOW_MS });
  const history = useAnswer('rates', { seconds, step: STEP_SECONDS }, { everyMs: CHARTS_MS });
  const consumers = useAnswer('consumer-list', { tenant, sort: 'lag', limit: CONSUMERS_SHOWN }, { everyMs: CHARTS_MS });
  const protocols = now?.protocols.map(({ protocol }) => protocol) ?? [];
  const about = now && aboutText(now);
  return (
    <Page title={t.overview.title} about={tenant === '' ? about : `${about ?? ''}. ${t.overview.wholeNode}`}>
      <ProblemNotice problem={problem ?? history.problem} />
      <Silent of={now} />
      <ActiveAlarms />
      <Stats stats={statsOf(now, consumers.value)} />
      <Charts charts={trafficCharts(protocols, history.value)} answer={history.value} period={seconds} onPeriod={setSeconds} />
      <div class="boxes pairs">
        <BusiestClients />
        <LaggingConsumers consumers={consumers} />
        <Drops now={now} />
        <WhyNot />
        {now?.nodes && <Nodes nodes={now.nodes} />}
        {now?.disk && <Disk disk={now.disk} />}
        <Shards shards={now?.shards ?? null} />
      </div>
      <ChartGrid charts={resourceCharts(protocols)} answer={history.value} />
    </Page>
  );
}

function aboutText({ node, nodes, nowMs }: NodeNow): string {
  const own = t.overview.about(node.name, node.version, duration(nowMs - node.startedAtMs));
  return nodes === undefined ? own : t.overview.aboutCluster(nodes.filter(({ totals }) => totals !== null).length, nodes.length, own);
}

function statsOf(now: NodeNow | null, consumers: ConsumerPage | null): Stat[] {
  const reasons = now?.dropReasons ?? [];
  const dropTone = toneOf(reasons[0], now);
  const dropped = now && t.overview.dropsSinceStart(count(reasons.reduce((sum, { total }) => sum + total, 0)));
  return [
    { label: t.overview.messagesIn, value: rate(now?.rates.messagesIn), about: sizeRate(now?.rates.bytesIn), link: linkToCause('busiest') },
    {
      label: t.overview.messagesOut,
      value: rate(now?.rates.messagesOut),
      about: sizeRate(now?.rates.bytesOut),
      link: linkTo(['clients'], { sort: 'messagesOutRate' }),
    },
    {
      label: t.overview.connections,
      value: count(now?.totals.connections),
      about: now?.protocols.map(({ protocol, connections }) => `${count(connections)} ${protocolName(protocol)}`).join(' · '),
      link: linkToCause('clients'),
    },
    lagStat(consumers),
    {
      label: t.overview.drops,
      value: rate(now?.rates.drops),
      about: dropTone === 'warning' ? t.overview.lastDrop(moment(reasons[0].lastAtMs)) : dropped,
      tone: dropTone,
      link: linkToCause(reasons.length === 0 ? 'dropping' : causesOf(reasons[0])[0]),
    },
    diskStat(now?.disk ?? null),
  ];
}

function ActiveAlarms(): JSX.Element | null {
  const { value, again } = useAnswer('alarm-list', { limit: ALARMS_SHOWN }, { everyMs: CHARTS_MS });
  useLive({ topics: ['alarms'] }, { alarm: again });
  if (value === null || value.items.length === 0) return null;
  return (
    <section class="list" aria-label={t.alarms.active}>
      {value.items.map((alarm) => (
        <ActiveAlarm key={`${alarm.name} ${alarm.subject} ${alarm.node}`} alarm={alarm} />
      ))}
      {value.next !== null && <a href={linkTo(['alarms'])}>{t.alarms.more}</a>}
    </section>
  );
}

function WhyNot(): JSX.Element {
  const tenant = useTenant();
  const onSubmit = async (fields: FormData): Promise<string> => {
    goTo(linkTo(['clients', tenant || textOf(fields, 'tenant'), textOf(fields, 'client')], { topic: textOf(fields, 'topic') }));
    return '';
  };
  return (
    <Box title={t.overview.why}>
      <p class="quiet">{t.overview.whyAbout}</p>
      <Form isInline submit={t.overview.whySubmit} onSubmit={onSubmit}>
        {tenant === '' && <TenantField />}
        <Field name="client" label={t.overview.whyClient} required />
        <Field name="topic" label={t.overview.whyTopic} required />
      </Form>
    </Box>
  );
}
