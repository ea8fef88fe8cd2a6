import { isTopicName } from '../names/topic-syntax.js';
import { CATCH_ALL, RETAINED } from './definition.js';
import { topicOfDottedName } from './topic-name.js';

/** Of the streams of the broker: whatever has no other. */
const EVERYTHING: readonly string[] = ['#'];

/** A stream, and the MQTT topics whose messages are in it: who may do what with them decides where no rule names the stream. */
export interface HeldTopics {
  readonly name: string;
  /** Of the broker itself. */
  readonly isInternal: boolean;
  readonly filters: readonly string[];
}

/** @param filters that are bound to the stream; of one that is not there yet: none. */
export function heldTopics(name: string, filters: readonly string[]): HeldTopics {
  const isOfBroker = name === CATCH_ALL || name === RETAINED;
  return { name, isInternal: name === RETAINED, filters: isOfBroker ? EVERYTHING : [...filters, ...topicsOfName(name)] };
}

/** MQTT topics whose messages would be in a stream of this name. */
export function topicsOfName(name: string): readonly string[] {
  const undotted = topicOfDottedName(name);
  return undotted === null || undotted === name ? [name] : [name, undotted];
}

/** The MQTT topic of those records of a stream that name none of its topics; null: they are no messages. */
export function ownTopicOf(name: string): string | null {
  if (name === CATCH_ALL || name === RETAINED) return null;
  const topic = topicOfDottedName(name) ?? name;
  return isTopicName(topic) && !topic.startsWith('$') ? topic : null;
}
