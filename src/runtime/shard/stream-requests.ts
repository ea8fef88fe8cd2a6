import type { TopicChanges, TopicFault } from '../../protocols/kafka/ports.js';
import type { MainRequests } from './main-requests.js';

/** What a client asks to have changed. The main thread does it. */
export type StreamChange = TopicChanges;

/** The fault of each change, in their order; null where it was made. */
export type StreamFault = readonly (TopicFault | null)[];

export type StreamRequests = MainRequests<StreamChange, StreamFault>;
