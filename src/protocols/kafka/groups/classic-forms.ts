import { WireViolation } from '../../../wire/violation.js';
import { KafkaReader } from '../wire/kafka-reader.js';
import type { Member } from './member.js';

/*
  What members of classic groups say to each other. Consumers agree on forms that the broker need not know; who else divides something has others:

    subscription    version:i16 [topic:text] user_data:bytes ...
    assignment      version:i16 [topic:text [partition:i32]] user_data:bytes
*/

/** The protocol type of groups that use these forms. */
export const OF_CONSUMERS = 'consumer';

/** The topics that the members subscribe to; null if one of them does not use this form, so that it may be any topic. */
export function subscribedTopics(members: Iterable<Member>, protocol: string | null): Set<string> | null {
  const names = new Set<string>();
  for (const member of members) if (!readSubscription(member.metadataOf(protocol), names)) return null;
  return names;
}

/** Whether two subscriptions of a consumer name different topics. False for other kinds of members, whose metadata the broker cannot read. */
export function hasOtherTopics(protocolType: string | null, before: Uint8Array, now: Uint8Array): boolean {
  const [a, b] = [new Set<string>(), new Set<string>()];
  if (protocolType !== OF_CONSUMERS || !readSubscription(before, a) || !readSubscription(now, b)) return false;
  return a.size !== b.size || [...a].some((name) => !b.has(name));
}

function readSubscription(metadata: Uint8Array, names: Set<string>): boolean {
  return read(metadata, (reader) => names.add(reader.readText(reader.readU16())));
}

/** Calls back for each partition that a member has. Stops quietly where it is no such assignment. */
export function assignedTo(assignment: Uint8Array, visit: (topic: string, partition: number) => void): void {
  read(assignment, (reader) => {
    const topic = reader.readText(reader.readU16());
    for (let partitions = reader.readI32(); partitions > 0; partitions -= 1) visit(topic, reader.readI32());
  });
}

/** @returns whether it has the form, up to its last topic. */
function read(bytes: Uint8Array, readTopic: (reader: KafkaReader) => void): boolean {
  const reader = new KafkaReader(bytes, 0, bytes.length);
  try {
    reader.readI16();
    for (let topics = reader.readI32(); topics > 0; topics -= 1) readTopic(reader);
    return true;
  } catch (error) {
    if (!(error instanceof WireViolation)) throw error;
    return false;
  }
}
