import type { TopicConfig } from '../../broker/topics/streams/ports.js';
import type { CleaningPace } from '../../journal/ports.js';

/** As Kafka has it where nothing is said. */
const DIRTY_SHARE_USUAL = 0.5;
const NAMES = {
  segmentMs: 'segment.ms',
  segmentBytes: 'segment.bytes',
  lagMsMin: 'min.compaction.lag.ms',
  lagMsMax: 'max.compaction.lag.ms',
  dirtyShare: 'min.cleanable.dirty.ratio',
} as const satisfies Record<keyof CleaningPace, string>;

/** What settings of a topic say of how soon its records go; undefined: nothing. */
export function paceOf(topicConfigs: readonly TopicConfig[]): CleaningPace | undefined {
  if (topicConfigs.length === 0) return undefined;
  const said = new Map(topicConfigs.map(({ name, value }) => [name, Number(value)]));
  const internalBytes = said.get('internal.segment.bytes');
  if (internalBytes !== undefined) said.set(NAMES.segmentBytes, internalBytes);
  if (!Object.values(NAMES).some((name) => said.has(name))) return undefined;
  const limitOf = (name: string): number => {
    const limit = said.get(name) ?? 0;
    return limit <= Number.MAX_SAFE_INTEGER ? limit : 0; // Who means "never" says the largest number there is.
  };
  return {
    segmentMs: limitOf(NAMES.segmentMs),
    segmentBytes: limitOf(NAMES.segmentBytes),
    lagMsMin: said.get(NAMES.lagMsMin) ?? 0,
    lagMsMax: limitOf(NAMES.lagMsMax),
    dirtyShare: said.get(NAMES.dirtyShare) ?? DIRTY_SHARE_USUAL,
  };
}
