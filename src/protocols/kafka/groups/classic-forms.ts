import { WireViolation } from '../../../wire/violation.js';
import { KafkaReader } from '../wire/kafka-reader.js';
import type { ClassicGroup } from './classic-group.js';

/*
  What members of classic groups say to each other. Consumers agree on forms that the broker need not know; who else divides something has others:

    subscription    version:i16 [topic:text] user_data:bytes ...
    assignment      version:i16 [topic:text [partition:i32]] user_data:bytes
*/

/** The topics that the members subscribe to; null if one of them does not use this form, so that it may be any topic. */
export function subscribedTopics({ members, protocol }: ClassicGroup): Set<string> | null {
  const names = new Set<string>();
  for (const member of members.values())
    if (!read(member.metadataOf(protocol), (reader) => names.add(reader.readText(reader.readU16())))) return null;
  return names;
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
