import type { AuthoredChange, TopicFault } from '../../protocols/kafka/ports.js';
import type { MainRequests } from './main-requests.js';

/** A change of a stream that a client asks for. The main thread makes it. */
export type StreamChange = AuthoredChange;

/** Null: the change was made. */
export type StreamFault = TopicFault | null;

export type StreamRequests = MainRequests<StreamChange, StreamFault>;
