import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { RateSeries, RatesAnswer } from '../../../src/admin/questions/rates.js';
import { Chart, type Line } from '../../parts/chart.js';
import { cores, count, rate, sizeRate } from '../../parts/numbers.js';
import { t } from '../../texts/texts.js';
import type { FigureName } from './figures.js';

interface Plan {
  readonly title: string;
  readonly format: (value: number) => string;
  readonly lines: readonly (readonly [series: RateSeries, name: string, colour: string])[];
}

const PLANS: Readonly<Record<FigureName, Plan>> = {
  messages: {
    ...{ title: t.overview.messages, format: rate },
    lines: [
      ['messagesIn', t.overview.in, 'in'],
      ['messagesOut', t.overview.out, 'out'],
    ],
  },
  bytes: {
    ...{ title: t.overview.bytes, format: sizeRate },
    lines: [
      ['bytesIn', t.overview.in, 'in'],
      ['bytesOut', t.overview.out, 'out'],
    ],
  },
  connections: { title: t.overview.connections, format: count, lines: [['connections', t.overview.connections, 'in']] },
  drops: { title: t.overview.drops, format: rate, lines: [['drops', t.overview.drops, 'bad']] },
  load: { title: t.overview.load, format: cores, lines: [['cpu', t.overview.load, 'in']] },
};

const STEPS_MIN = 30;

export function HourChart({ figure, hour }: { readonly figure: FigureName; readonly hour: RatesAnswer | null }): JSX.Element {
  const start = startOf(hour);
  const { title, format, lines: planned } = PLANS[figure];
  const times = useMemo(() => timesOf(hour).slice(start), [hour, start]);
  const lines = useMemo(
    () => planned.map(([series, name, colour]): Line => ({ name, colour, values: (hour?.series[series] ?? []).slice(start) })),
    [hour, planned, start],
  );
  return (
    <section class="hour" aria-label={`${t.overview.lastHour}: ${title}`}>
      <Chart title={title} times={times} lines={lines} format={format} />
    </section>
  );
}

/** A node that has just started has no hour yet: what it has fills the chart. */
function startOf(hour: RatesAnswer | null): number {
  const values = hour?.series.connections ?? [];
  const unknown = Math.max(
    0,
    values.findIndex((value) => value !== null),
  );
  return Math.max(0, Math.min(unknown, values.length - STEPS_MIN));
}

function timesOf(hour: RatesAnswer | null): number[] {
  if (hour === null) return [];
  const { endsAtMs, stepSeconds, series } = hour;
  const { length } = series.messagesIn;
  return series.messagesIn.map((_value, place) => endsAtMs - (length - 1 - place) * stepSeconds * 1000);
}
