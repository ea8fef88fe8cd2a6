import type { SeriesAnswer } from '../../../src/admin/questions/history.js';
import { protocolName } from '../../parts/badge.js';
import type { ChartPlan } from '../../parts/history.js';
import { cores, count, rate, size, sizeRate } from '../../parts/numbers.js';
import { t } from '../../texts/texts.js';

/* The charts of the overview, from the series of `/rates`. */

export function trafficCharts(protocols: readonly string[], history: SeriesAnswer | null): ChartPlan[] {
  const ifUsed = (series: string, name: string): ChartPlan['lines'] =>
    history?.series[series]?.some(Boolean) ? [{ series, name, colour: 'connector' }] : [];
  return [
    {
      title: t.overview.messagesIn,
      format: rate,
      lines: [...linesOf(protocols, 'messagesIn'), ...ifUsed('connector.messagesIn', t.source.title)],
    },
    {
      title: t.overview.messagesOut,
      format: rate,
      lines: [...linesOf(protocols, 'messagesOut'), ...ifUsed('connector.messagesOut', t.sink.title)],
    },
    { title: t.overview.drops, format: rate, lines: [{ series: 'drops', name: t.overview.dropped, colour: 'bad' }] },
  ];
}

export function resourceCharts(protocols: readonly string[]): ChartPlan[] {
  return [
    { title: t.overview.bytesIn, format: sizeRate, lines: linesOf(protocols, 'bytesIn') },
    { title: t.overview.bytesOut, format: sizeRate, lines: linesOf(protocols, 'bytesOut') },
    { title: t.overview.connections, format: count, lines: [{ series: 'connections', name: t.overview.total }] },
    { title: t.overview.cpu, format: cores, lines: [{ series: 'cpu', name: t.overview.inUse }] },
    { title: t.overview.memory, format: size, lines: [{ series: 'memoryBytes', name: t.overview.resident }] },
  ];
}

function linesOf(protocols: readonly string[], figure: string): ChartPlan['lines'] {
  return protocols.map((protocol) => ({ series: `${protocol}.${figure}`, name: protocolName(protocol), colour: protocol }));
}
