import type { HistorySource } from './history-source.js';

export const STREAM_HISTORY: HistorySource = {
  gauges: ['records', 'bytes'],
  counters: [],
  async sample(node, watched) {
    const streams = watched.flatMap((subject) => node.catalogue.get('stream', subject) ?? []);
    if (streams.length === 0) return [];
    const { bodies, silent } = await node.askShards({ kind: 'totals', streams: streams.map(({ id, partitions }) => [id, partitions]) });
    if (silent.length > 0) return [];
    return streams.map(({ tenant, name }, at) => {
      const sumOf = (field: 'records' | 'bytes'): number => bodies.reduce((sum, [, totals]) => sum + totals[at][field], 0);
      return { tenant, name, values: { records: sumOf('records'), bytes: sumOf('bytes') } };
    });
  },
};
