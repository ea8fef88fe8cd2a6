import { listOf } from '../plain-json.js';
import { WorkMeter } from '../work-meter.js';
import type { AvroNode } from './avro-schema.js';
import { scaleOf } from './logical-types.js';

/* "Schema Resolution" of Avro's specification. avsc's resolver cannot decide it, because it is not given the defaults. */

const PROMOTIONS: Readonly<Record<string, readonly string[]>> = {
  int: ['long', 'float', 'double'],
  long: ['float', 'double'],
  float: ['double'],
  string: ['bytes'],
  bytes: ['string'],
};

const shortName = ({ type }: AvroNode): string | undefined => type.name?.split('.').at(-1);

export function avroIncompatibilities(readerRoot: AvroNode, writerRoot: AvroNode): string[] {
  const meter = new WorkMeter();
  const known = new Map<AvroNode, Map<AvroNode, string[]>>();

  function compare(reader: AvroNode, writer: AvroNode): string[] {
    meter.spend(4);
    const results = known.get(reader) ?? new Map<AvroNode, string[]>();
    known.set(reader, results);
    if (!results.has(writer)) {
      results.set(writer, []); // A recursive type finds itself compatible.
      results.set(writer, differences(reader, writer).slice(0, 10));
    }
    return results.get(writer) ?? [];
  }

  function differences(reader: AvroNode, writer: AvroNode): string[] {
    if (writer.kind === 'union') return writer.inner.flatMap((branch) => compare(reader, branch));
    if (reader.kind === 'union') {
      if (reader.inner.some((branch) => compare(branch, writer).length === 0)) return [];
      const similar = reader.inner.find((branch) => branch.type.branchName === writer.type.branchName);
      return similar === undefined ? [`the reader's union lacks the writer's type ${writer.type.branchName}`] : compare(similar, writer);
    }
    if (reader.kind !== writer.kind)
      return PROMOTIONS[writer.kind]?.includes(reader.kind)
        ? []
        : [`reader type: ${reader.kind} not compatible with writer type: ${writer.kind}`];
    if (shortName(reader) !== shortName(writer) && !reader.type.aliases?.includes(String(writer.type.name)))
      return [`the reader names the type ${reader.type.name}, and the writer ${writer.type.name}`];
    if (reader.kind === 'fixed' && reader.attributes.size !== writer.attributes.size) return [`the size of ${reader.type.name} differs`];
    if (scaleOf(reader) !== null && scaleOf(writer) !== null && scaleOf(reader) !== scaleOf(writer))
      return ['the scale of a decimal differs'];
    if (reader.kind === 'enum' && reader.attributes.default === undefined) {
      const symbols = new Set(listOf(reader.attributes.symbols));
      const missing = listOf(writer.attributes.symbols).filter((symbol) => !symbols.has(symbol));
      return missing.map((symbol) => `the reader's enum has neither the symbol ${symbol} nor a default`);
    }
    if (reader.inner.length > 0) return compare(reader.inner[0], writer.inner[0]);
    return reader.fields.flatMap(({ name, aliases, type, fallback }) => {
      const written = writer.fields.find((field) => field.name === name) ?? writer.fields.find((field) => aliases.includes(field.name));
      if (written !== undefined) return compare(type, written.type).map((fault) => `field "${name}": ${fault}`);
      return fallback === undefined ? [`the reader's field "${name}" has no default, and the writer lacks it`] : [];
    });
  }

  return compare(readerRoot, writerRoot);
}
