import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { HistoryKind, SeriesAnswer } from '../../src/admin/questions/history.js';
import { useAnswer } from '../api/use-answer.js';
import { t } from '../texts/texts.js';
import { Chart, type Line } from './chart.js';
import { ProblemNotice } from './notice.js';

/*
  Charts of one client, stream or consumer group, with a choice of period. The series are those of its `HistorySource`.

    <History kind="group" tenant={tenant} name={group} charts={[{ title: 'Lag', format: count, lines: [{ series: 'lag', name: 'Records' }] }]} />
*/

export type Period = keyof typeof t.charts.periods;

export interface ChartPlan {
  readonly title: string;
  readonly format: (value: number) => string;
  readonly lines: readonly (Omit<Line, 'values'> & { readonly series: string })[];
}

export interface HistoryProps {
  readonly kind: HistoryKind;
  readonly tenant: string;
  readonly name: string;
  readonly charts: readonly ChartPlan[];
}

const PERIODS: readonly Period[] = [300, 3600, 21_600, 86_400];
const KEPT_AS = 'period';
const AGAIN_MS = 5000;

export function History({ kind, tenant, name, charts }: HistoryProps): JSX.Element {
  const [seconds, setSeconds] = usePeriod();
  const { value, problem } = useAnswer('history-read', { kind, tenant, name, seconds }, { everyMs: AGAIN_MS });
  return (
    <>
      <ProblemNotice problem={problem} />
      <Charts charts={charts} answer={value} period={seconds} onPeriod={setSeconds} />
    </>
  );
}

/** The period is the same on all pages of this browser tab. */
export function usePeriod(): readonly [seconds: Period, choose: (seconds: Period) => void] {
  const [seconds, setSeconds] = useState(() => PERIODS.find((period) => String(period) === sessionStorage.getItem(KEPT_AS)) ?? PERIODS[0]);
  const choose = (period: Period): void => {
    sessionStorage.setItem(KEPT_AS, String(period));
    setSeconds(period);
  };
  return [seconds, choose];
}

export interface ChartsProps {
  readonly charts: readonly ChartPlan[];
  readonly answer: SeriesAnswer | null;
  readonly period: Period;
  readonly onPeriod: (seconds: Period) => void;
}

export function Charts({ charts, answer, period, onPeriod }: ChartsProps): JSX.Element {
  return (
    <section class="history" aria-label={t.charts.history}>
      <header>
        <h2>{t.charts.history}</h2>
        <fieldset class="segments" aria-label={t.charts.period}>
          {PERIODS.map((seconds) => (
            <button key={seconds} type="button" aria-pressed={seconds === period} onClick={() => onPeriod(seconds)}>
              {t.charts.periods[seconds]}
            </button>
          ))}
        </fieldset>
      </header>
      <ChartGrid charts={charts} answer={answer} />
    </section>
  );
}

export function ChartGrid({ charts, answer }: Pick<ChartsProps, 'charts' | 'answer'>): JSX.Element {
  const { endsAtMs = 0, stepSeconds = 1, series = {} } = answer ?? {};
  const length = Math.max(0, ...Object.values(series).map((values) => values.length));
  const times = Array.from({ length }, (_, at) => endsAtMs - (length - 1 - at) * stepSeconds * 1000);
  return (
    <div class="charts">
      {charts.map(({ title, format, lines }) => (
        <Chart
          key={title}
          title={title}
          times={times}
          format={format}
          lines={lines.map((line) => ({ ...line, values: series[line.series] ?? times.map(() => null) }))}
        />
      ))}
    </div>
  );
}
