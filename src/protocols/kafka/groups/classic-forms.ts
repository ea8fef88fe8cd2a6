import { WireViolation } from '../../../wire/violation.js';
import { KafkaReader } from '../wire/kafka-reader.js';
import { KafkaWriter } from '../wire/kafka-writer.js';
import type { Member } from './member.js';

/*
  What members of classic groups say to each other. Consumers agree on forms that the broker need not know; who else divides something has others:

    subscription    version:i16 [topic:text] user_data:bytes, and from version 1 on the owned partitions as in an assignment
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

export interface NamedPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export interface Subscription {
  readonly topics: readonly string[];
  /** What the member still has. An eager member gives up everything before it joins. */
  readonly owned: readonly NamedPartitions[];
}

/** Null if the bytes are not a subscription. */
export function subscriptionOf(metadata: Uint8Array): Subscription | null {
  return readOrNull(metadata, (reader) => {
    const version = reader.readI16();
    const topics = readList(reader, () => reader.readText(reader.readU16()));
    if (version < 1) return { topics, owned: [] };
    reader.skip(Math.max(0, reader.readI32()));
    return { topics, owned: readPartitions(reader) };
  });
}

/** Null if the bytes are not an assignment. */
export function readAssignment(
  bytes: Uint8Array,
): { readonly partitions: readonly NamedPartitions[]; readonly hasUserData: boolean } | null {
  return readOrNull(bytes, (reader) => {
    reader.readI16();
    return { partitions: readPartitions(reader), hasUserData: reader.remaining >= 4 && reader.readI32() > 0 };
  });
}

/** Writes version 0, which every client reads. Later versions have the same fields. */
export function encodeAssignment(topics: readonly NamedPartitions[]): Uint8Array {
  const writer = new KafkaWriter();
  writer.writeI16(0);
  writer.writeI32(topics.length);
  for (const { topic, partitions } of topics) {
    const length = Buffer.byteLength(topic);
    writer.writeI16(length);
    writer.writeText(topic, length);
    writer.writeI32(partitions.length);
    for (const partition of partitions) writer.writeI32(partition);
  }
  writer.writeI32(0);
  return Uint8Array.from(writer.written());
}

function readPartitions(reader: KafkaReader): NamedPartitions[] {
  return readList(reader, () => ({ topic: reader.readText(reader.readU16()), partitions: readList(reader, () => reader.readI32()) }));
}

function readList<Item>(reader: KafkaReader, readItem: () => Item): Item[] {
  const items: Item[] = [];
  for (let count = reader.readI32(); count > 0; count -= 1) items.push(readItem());
  return items;
}

function readOrNull<Form>(bytes: Uint8Array, readForm: (reader: KafkaReader) => Form): Form | null {
  try {
    return readForm(new KafkaReader(bytes, 0, bytes.length));
  } catch (error) {
    if (!(error instanceof WireViolation)) throw error;
    return null;
  }
}

/** @returns whether it has the form, up to its last topic. */
function read(bytes: Uint8Array, readTopic: (reader: KafkaReader) => void): boolean {
  const isRead = readOrNull(bytes, (reader) => {
    reader.readI16();
    for (let topics = reader.readI32(); topics > 0; topics -= 1) readTopic(reader);
    return true;
  });
  return isRead === true;
}
