import { createHash } from 'node:crypto';
import { toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { jsonOf, parseJson } from '../../base/exact-json.js';
import { isFields } from '../../base/values.js';
import { AvroCodec } from './avro/avro-codec.js';
import { avroIncompatibilities } from './avro/avro-compatibility.js';
import { avroFlaw } from './avro/avro-flaws.js';
import { compareLayouts, type LayoutChange } from './avro/avro-layout.js';
import { normalAvro, parseAvro } from './avro/avro-schema.js';
import { type CompiledSchema, type SchemaSource, Unenforceable, type ValueTools } from './codec.js';
import { checkJsonSchema, jsonCodec } from './json/json-codec.js';
import { jsonIncompatibilities } from './json/json-compatibility.js';
import { canonicalJson } from './plain-json.js';
import { printProto } from './protobuf/descriptor-to-text.js';
import { isDescriptor, linkProto } from './protobuf/linked-file.js';
import { shiftedOrders, withMapEntriesLast } from './protobuf/message-indexes.js';
import { protobufCodecs } from './protobuf/protobuf-codec.js';
import { protobufIncompatibilities } from './protobuf/protobuf-compatibility.js';

/* Everything that needs the libraries. Only workers/schemas.ts imports more than types from here. Functions throw for an invalid schema. */

const TOOLS: ValueTools = { parseJson, jsonOf, isFields };

export interface Inspection {
  /** It is equal for two spellings of one schema. A part after a dot covers Protobuf's custom options and message indexes. */
  readonly fingerprint: string;
  readonly normalText: string;
  /** Why it is refused as a new schema, although it can be imported and looked up. */
  readonly flaw?: string | null;
  /** Why payloads cannot be checked against it; null if they can. */
  readonly obstacle: string | null;
}

/** What the registry's thread does. Arguments and results are plain data. */
export interface SchemaTasks {
  /** @param task.messages must exist in the schema, because streams are bound to them. */
  inspect(task: { readonly source: SchemaSource; readonly messages: readonly (string | null)[] }): Inspection;
  /** @returns why the reader cannot read what the writer wrote. */
  compare(task: { readonly reader: SchemaSource; readonly writer: SchemaSource }): string[];
  /** Whether the reader's Avro schema alone decodes the writer's data correctly. */
  compareLayouts(task: { readonly reader: SchemaSource; readonly writer: SchemaSource }): LayoutChange;
  /** Gives a Protobuf schema as text, or as a descriptor in base64. */
  render(task: { readonly source: SchemaSource; readonly isSerialized: boolean }): string;
}

export function compileSchema(source: SchemaSource, tools: ValueTools = TOOLS): CompiledSchema {
  if (source.type === 'protobuf') return protobufCodecs(linkProto(source).file, tools);
  const codec = source.type === 'avro' ? new AvroCodec(source, tools) : jsonCodec(source, tools);
  return () => codec;
}

function hash(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}

function identityOf(source: SchemaSource): Omit<Inspection, 'obstacle'> {
  const { type, text } = source;
  if (type === 'avro') {
    const root = parseAvro(source, TOOLS);
    return { fingerprint: hash(`avro ${normalAvro(root)}`), normalText: text, flaw: avroFlaw(root, TOOLS) };
  }
  if (type === 'json') return { fingerprint: hash(`json ${canonicalJson(parseJson(text))}`), normalText: text };
  const { file, customOptions } = linkProto(source);
  const printed = printProto(file);
  const details = [...customOptions, ...shiftedOrders(file.proto.messageType)];
  const fingerprint = details.length === 0 ? hash(printed) : `${hash(printed)}.${hash(details.join())}`;
  if (isDescriptor(text)) return { fingerprint, normalText: text };
  if (customOptions.length === 0) return { fingerprint, normalText: printed };
  return { fingerprint, normalText: details.length > customOptions.length ? withMapEntriesLast(text) : text };
}

export const SCHEMA_TASKS: SchemaTasks = {
  inspect({ source, messages }) {
    if (source.type === 'json') checkJsonSchema(source.text);
    const identity = identityOf(source);
    let compiled: CompiledSchema | null = null;
    try {
      compiled = compileSchema(source);
      for (const message of messages) compiled(message);
      return { ...identity, obstacle: null };
    } catch (error) {
      if (compiled === null && !(error instanceof Unenforceable)) throw error;
      return { ...identity, obstacle: (error as Error).message };
    }
  },
  compare({ reader, writer }) {
    if (reader.type !== writer.type) return [`the reader's format is ${reader.type}, and the writer's is ${writer.type}`];
    if (reader.type === 'json') return jsonIncompatibilities(reader, writer);
    if (reader.type === 'avro') return avroIncompatibilities(parseAvro(reader, TOOLS), parseAvro(writer, TOOLS));
    return protobufIncompatibilities(linkProto(reader).file, linkProto(writer).file).slice(0, 10);
  },
  compareLayouts: ({ reader, writer }) => compareLayouts(parseAvro(reader, TOOLS), parseAvro(writer, TOOLS)),
  render({ source, isSerialized }) {
    if (isDescriptor(source.text) === isSerialized) return source.text;
    const { file } = linkProto(source);
    return isSerialized ? Buffer.from(toBinary(FileDescriptorProtoSchema, file.proto)).toString('base64') : printProto(file, true);
  },
};
