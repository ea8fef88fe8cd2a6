import type { BrokerMutant } from '../mutants.js';

/* Planted bugs of tiering. Each is hunted in a broker by itself whose streams have the tier `behind`. */

const TIERING = 'src/journal/tiering';

export const TIERING_MUTANTS: readonly BrokerMutant[] = [
  {
    name: 'segment is evicted when its upload has begun',
    rule: 2,
    breaks: 'the last records of a segment leave the disk before they are in the store',
    file: `${TIERING}/eviction.js`,
    find: 'if (part.end > remote.end)\n                break;',
    replace: 'if (part.first >= remote.end) break; if (part.end > remote.end) { parts.push(part); break; }',
    faults: ['store-flaky'],
    seed: 2,
  },
  {
    name: 'slow upload is taken for an orphan',
    rule: 2,
    breaks: 'an object is deleted between its verification and its row in the manifest',
    file: `${TIERING}/collector.js`,
    find: ' && !this.#uploading.has(name)',
    replace: '',
    faults: ['store-slow'],
    seed: 4,
  },
  {
    name: 'second try of an upload has the same name',
    rule: 2,
    breaks: 'a PUT that lands late replaces the object that the manifest describes',
    file: `${TIERING}/uploader.js`,
    find: 'newObjectName(folder, clock.nowMs(), random)',
    replace: 'folder + parts[0].key + "-" + parts[0].first',
    faults: ['store-flaky'],
    seed: 1,
  },
  {
    name: 'orphans are searched on the first page only',
    rule: 2,
    breaks: 'the object of a failed upload stays in the store for ever',
    file: `${TIERING}/collector.js`,
    find: 'next = page.next;',
    replace: '',
    faults: ['store-flaky'],
    seed: 3,
  },
];
