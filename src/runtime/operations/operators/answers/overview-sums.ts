import type { SeriesAnswer } from '../../../../admin/questions/history.js';
import type { DropRow, OverviewPage } from '../../../../admin/questions/overview.js';

/* Adds up the overviews and charts of the nodes of a cluster. */

/** Returns `own` with the totals, rates, protocols and drops of all nodes. */
export function sumOverviews(own: OverviewPage, others: readonly OverviewPage[]): OverviewPage {
  const all = [own, ...others];
  const protocols = groupsOf(
    all.flatMap((page) => page.protocols),
    ({ protocol }) => protocol,
  );
  const drops = groupsOf(
    all.flatMap((page) => page.dropReasons),
    ({ reason }) => reason,
  );
  const trafficFields = ['messagesIn', 'messagesOut', 'bytesIn', 'bytesOut'] as const;
  return {
    ...own,
    totals: sumFields(
      all.map(({ totals }) => totals),
      ['connections', 'sessions', 'subscriptions', 'retained'],
    ),
    rates: sumFields(
      all.map(({ rates }) => rates),
      [...trafficFields, 'drops'],
    ),
    protocols: protocols.map((rows) => sumFields(rows, [...trafficFields, 'connections'])),
    connectors: sumFields(
      all.flatMap(({ connectors }) => connectors ?? []),
      ['messagesIn', 'messagesOut'],
    ),
    dropReasons: drops.map(sumDrops).sort((left, right) => right.rate - left.rate || right.lastAtMs - left.lastAtMs),
  };
}

function groupsOf<Row>(rows: readonly Row[], keyOf: (row: Row) => string): Row[][] {
  return [...new Set(rows.map(keyOf))].map((key) => rows.filter((row) => keyOf(row) === key));
}

function sumDrops(rows: readonly DropRow[]): DropRow {
  return { ...sumFields(rows, ['total', 'rate']), lastAtMs: Math.max(...rows.map(({ lastAtMs }) => lastAtMs)) };
}

/** Returns the first row, with the sums of the given fields. */
function sumFields<Field extends string, Row extends Readonly<Record<Field, number>>>(rows: readonly Row[], fields: readonly Field[]): Row {
  return { ...rows[0], ...Object.fromEntries(fields.map((field) => [field, rows.reduce((sum, row) => sum + row[field], 0)])) };
}

/** Steps are matched from the latest backwards, because the clocks of the nodes may differ. A step is null if no node measured it. */
export function sumSeries(own: SeriesAnswer, others: readonly SeriesAnswer[]): SeriesAnswer {
  const alike = others.filter(({ stepSeconds }) => stepSeconds === own.stepSeconds);
  const series = Object.entries(own.series).map(([name, values]) => {
    const parts = [values, ...alike.map((answer) => answer.series[name] ?? [])];
    const sums = values.map((_, at) => {
      const measured = parts.flatMap((part) => part.at(at - values.length) ?? []);
      return measured.length === 0 ? null : Math.round(100 * measured.reduce((sum, value) => sum + value, 0)) / 100;
    });
    return [name, sums] as const;
  });
  return { ...own, series: Object.fromEntries(series) };
}

/** Fills the steps that a node's history lacks from a copy of it. */
export function withCopy(history: SeriesAnswer | undefined, copy: SeriesAnswer): SeriesAnswer {
  if (history === undefined) return copy;
  const series = Object.entries(history.series).map(([name, values]) => [
    name,
    values.map((value, at) => value ?? copy.series[name]?.at(at - values.length) ?? null),
  ]);
  return { ...history, series: Object.fromEntries(series) };
}
