import type { BrokerMutant } from '../mutants.js';

/** Planted bugs of merged segments, last values and replays that have caught up. */
export const HISTORY_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'last values saved without their topics',
    rule: 1,
    breaks: 'after a restart, a topic that has been silent since has no last value',
    file: 'src/broker/topics/replay/partition-values.js',
    find: 'else if (!value.isSaved)',
    replace: 'else if (false)',
    faults: ['restart'],
    finding: 'wrong last value',
    seed: 25,
  },
  {
    name: 'woken replays go on too late',
    rule: 5,
    breaks: 'a replay that has caught up misses the message that wakes it',
    file: 'src/broker/topics/replay/caught-up.js',
    find: 'Math.max(place.next, watched.next)',
    replace: 'Math.max(place.next, watched.next + 1)',
    faults: ['hop'],
    finding: 'message missed',
    seed: 1,
  },
  {
    name: 'merged records numbered without gaps',
    rule: 2,
    breaks: 'a session that is behind loses the messages of a merged segment',
    file: 'src/journal/merging/merge-blocks.js',
    find: 'this.#runs.add(firstSequence + batch.offsetDelta, 1);',
    replace: 'this.#runs.add(writer.count === 1 ? firstSequence + batch.offsetDelta : this.#runs.end, 1);',
    faults: ['hop'],
    seed: 1,
  },
];
