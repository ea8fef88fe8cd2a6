import type { StreamRegistry, TopicChanges, TopicFault } from '../../../broker/topics/streams/ports.js';
import { topicIdSeedOf } from '../../../metadata/topic-id-seed.js';
import type { StreamLimits } from '../../../settings/journal-schema.js';
import { StreamAllowance } from '../../core/threads/stream-allowance.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';
import type { MainRequests } from './main-requests.js';

/** What a client asks to have changed. The main thread does it. */
export type StreamChange = TopicChanges;

/** The fault of each change, in their order; null where it was made. */
export type StreamFault = readonly (TopicFault | null)[];

export type StreamRequests = MainRequests<StreamChange, StreamFault>;

/** A shard reads its own copy of the catalogue, and asks the main thread to change it. */
export function streamRegistry(requests: StreamRequests, catalogue: ThreadCatalogue, limits: () => StreamLimits): StreamRegistry {
  return {
    topicIdSeed: () => topicIdSeedOf(catalogue.reader),
    nameOf: (stream) => catalogue.reader.streamOfId(stream)?.name ?? null,
    allowanceOf(tenant) {
      const allowance = new StreamAllowance(catalogue, limits());
      return { take: (before, after) => allowance.take(tenant, before, after) };
    },
    change: (changes, done) => requests.ask(changes, done),
  };
}
