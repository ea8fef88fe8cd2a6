import type { ConsumerFacts } from '../../../../broker/operator/consumers/ports.js';
import type { Subject } from '../../watch/subject-history.js';
import type { AskedNode } from './answerer.js';
import { ageOf, lagAt, RecordTimes, readGroupPositions, spansOf } from './consumer-lag.js';
import type { HistorySource } from './history-source.js';

/** The groups with the highest lag have a history before anybody opens their page. */
const UNWATCHED_MAX = 24;
/** On a node with more committed offsets, reading all of them every few seconds would cost too much. */
const OFFSETS_MAX = 2000;

export const GROUP_HISTORY: HistorySource = {
  gauges: ['lag', 'lagMs'],
  counters: [],
  async sample(node, watched) {
    const groups = await readCandidates(node, watched);
    const spans = await spansOf(node, groups);
    if (spans.silent.size > 0) return [];
    const lags = groups.map((group) => ({
      group,
      lag: lagAt(group.positions, spans),
      isWatched: watched.some((one) => isSame(one, group)),
    }));
    lags.sort((left, right) => Number(right.isWatched) - Number(left.isWatched) || right.lag.records - left.lag.records);
    const kept = lags.slice(0, watched.length + UNWATCHED_MAX);
    const times = await RecordTimes.ask(
      node,
      kept.flatMap(({ lag }) => lag.unread),
    );
    return kept.map(({ group: { tenant, name }, lag }) => {
      return { tenant, name, values: { lag: lag.records, lagMs: ageOf(node, times.oldestOf(lag.unread)) ?? 0 } };
    });
  },
};

async function readCandidates(node: AskedNode, watched: readonly Subject[]): Promise<readonly ConsumerFacts[]> {
  const { bodies } = await node.askAll('count-groups', null);
  const offsets = bodies.reduce((sum, [, totals]) => sum + totals.offsets, 0);
  if (offsets <= OFFSETS_MAX) return (await readGroupPositions(node, { match: '', tenant: '' })).groups;
  const found: ConsumerFacts[] = [];
  for (const subject of watched) {
    const { groups } = await readGroupPositions(node, { match: subject.name, tenant: subject.tenant });
    found.push(...groups.filter((group) => isSame(subject, group)));
  }
  return found;
}

function isSame(left: Subject, right: Subject): boolean {
  return left.tenant === right.tenant && left.name === right.name;
}
