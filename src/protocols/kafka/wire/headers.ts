import { WireViolation } from '../../../wire/violation.js';
import type { KafkaReader } from './kafka-reader.js';
import type { KafkaWriter } from './kafka-writer.js';

/** What stands before the body of each request. */
export interface RequestHeader {
  readonly key: number;
  readonly version: number;
  readonly correlationId: number;
  readonly clientId: string | null;
}

/**
 * Header 1, and 2 where the request is flexible: then tagged fields follow, which are passed over. The client id has the short form in both.
 * @throws WireViolation.
 */
export function readRequestHeader(reader: KafkaReader, isFlexible: (key: number, version: number) => boolean): RequestHeader {
  const key = reader.readI16();
  const version = reader.readI16();
  const correlationId = reader.readI32();
  const length = reader.readI16();
  if (length < -1) throw new WireViolation('the client id has a negative length');
  const clientId = length < 0 ? null : reader.readText(length);
  if (isFlexible(key, version)) skipTagged(reader);
  return { key, version, correlationId, clientId };
}

export function writeRequestHeader(writer: KafkaWriter, header: RequestHeader, isFlexible: boolean): void {
  const { key, version, correlationId, clientId } = header;
  writer.writeI16(key);
  writer.writeI16(version);
  writer.writeI32(correlationId);
  writer.writeI16(clientId === null ? -1 : Buffer.byteLength(clientId));
  if (clientId !== null) writer.writeBytes(Buffer.from(clientId));
  if (isFlexible) writer.writeUvarint(0);
}

/** Header 0, and 1 with tagged fields where the response is flexible; that of ApiVersions never is, for its version is not agreed on yet. */
export function writeResponseHeader(writer: KafkaWriter, correlationId: number, isFlexible: boolean): void {
  writer.writeI32(correlationId);
  if (isFlexible) writer.writeUvarint(0);
}

/** @returns the correlation id. @throws WireViolation. */
export function readResponseHeader(reader: KafkaReader, isFlexible: boolean): number {
  const correlationId = reader.readI32();
  if (isFlexible) skipTagged(reader);
  return correlationId;
}

function skipTagged(reader: KafkaReader): void {
  for (let rest = reader.readUvarint(); rest > 0; rest -= 1) {
    reader.charge(1);
    reader.readUvarint();
    reader.skip(reader.readUvarint());
  }
}
