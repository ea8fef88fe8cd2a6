import { HISTORY_READ, type SeriesAnswer } from '../../admin/questions/history.js';
import { RATE_SERIES, RATES } from '../../admin/questions/rates.js';
import { tableText } from './answer-text.js';
import { questionVerb } from './question-verb.js';
import type { Verb } from './verb.js';

/* The series behind the dashboard's charts, as tables with a row for each step. */

export const RATES_VERB: Verb = questionVerb('node rates', RATES, {
  examples: ['node rates', 'node rates --seconds 60', 'node rates --seconds 86400 -o json'],
  text: (answer) => seriesText(answer, RATE_SERIES),
});

export const HISTORY_VERB: Verb = questionVerb('node history', HISTORY_READ, {
  args: ['kind', 'name'],
  examples: ['node history stream orders', 'node history group billing --seconds 600', 'node history client sensor-17 -o json'],
  text: (answer) => seriesText(answer, Object.keys(answer.series)),
});

function seriesText({ stepSeconds, endsAtMs, series }: SeriesAnswer, names: readonly string[]): string {
  const steps = Math.max(0, ...names.map((name) => series[name].length));
  const rows = Array.from({ length: steps }, (_, step) => step)
    .filter((step) => names.some((name) => series[name][step] !== null))
    .map((step) => ({
      timeAtMs: endsAtMs - (steps - 1 - step) * stepSeconds * 1000,
      ...Object.fromEntries(names.map((name) => [name, series[name][step]])),
    }));
  return tableText(rows, undefined);
}
