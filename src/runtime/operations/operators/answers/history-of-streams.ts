import type { HistorySource } from './history-source.js';
import { readStreamSizes } from './stream-activity.js';

/** The largest streams have a history before anybody opens their page. */
const UNWATCHED_MAX = 24;

export const STREAM_HISTORY: HistorySource = {
  gauges: ['records', 'bytes'],
  counters: ['recordsIn'],
  async sample(node, watched) {
    const sizes = await readStreamSizes(node);
    if (sizes.silent.length > 0) return [];
    const wanted = watched.flatMap((subject) => node.catalogue.get('stream', subject) ?? []);
    const largest = node.streams.all
      .filter(({ id }) => sizes.of(id).bytes > 0 && !wanted.some((stream) => stream.id === id))
      .sort((left, right) => sizes.of(right.id).bytes - sizes.of(left.id).bytes);
    return [...wanted, ...largest.slice(0, UNWATCHED_MAX)].map(({ id, tenant, name }) => {
      const { records, bytes, appended } = sizes.of(id);
      return { tenant, name, values: { records, bytes, recordsIn: appended } };
    });
  },
};
