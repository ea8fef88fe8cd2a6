import type { JSX } from 'preact';
import type { OverviewAnswer } from '../../../src/admin/questions/overview.js';
import type { RatesAnswer } from '../../../src/admin/questions/rates.js';
import { cores, count, rate, size, sizeRate } from '../../parts/numbers.js';
import { t } from '../../texts/texts.js';

export type FigureName = 'messages' | 'bytes' | 'connections' | 'drops' | 'load';

export interface FiguresProps {
  readonly now: OverviewAnswer | null;
  readonly hour: RatesAnswer | null;
  readonly chosen: FigureName;
  readonly onChoose: (name: FigureName) => void;
}

/** What is now, in five numbers. Each is a button that shows its last hour. */
export function Figures({ now, hour, chosen, onChoose }: FiguresProps): JSX.Element {
  const rates = now?.rates;
  const figures: readonly (readonly [FigureName, title: string, value: string, about: string])[] = [
    ['messages', t.overview.rate, rate(rates?.messagesIn), t.overview.inAndOut(rate(rates?.messagesOut))],
    ['bytes', t.overview.bytesRate, sizeRate(rates?.bytesIn), t.overview.inAndOut(sizeRate(rates?.bytesOut))],
    ['connections', t.overview.connections, count(now?.totals.connections), t.overview.sessions(count(now?.totals.sessions))],
    ['drops', t.overview.drops, rate(rates?.drops), t.overview.dropsAbout],
    ['load', t.overview.load, cores(latestOf(hour?.series.cpu)), t.overview.memory(size(latestOf(hour?.series.memoryBytes)))],
  ];
  return (
    <fieldset class="figures">
      <legend class="unseen">{t.overview.figures}</legend>
      {figures.map(([name, title, value, about]) => (
        <button key={name} type="button" aria-pressed={name === chosen} onClick={() => onChoose(name)}>
          <span>{title}</span>
          <strong>{value}</strong>
          <span class="quiet">{about}</span>
        </button>
      ))}
    </fieldset>
  );
}

function latestOf(values: readonly (number | null)[] | undefined): number | null {
  return values?.at(-1) ?? null;
}
