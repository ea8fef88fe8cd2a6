import { WireViolation } from '../../../../wire/violation.js';
import { type Composite, descriptorKey, toComposite } from './composites.js';
import { Decoder } from './decoder.js';
import type { Pairs } from './values.js';

/** The descriptor codes of the sections of a message (§3.2). */
export const SECTION = {
  header: 0x70,
  deliveryAnnotations: 0x71,
  messageAnnotations: 0x72,
  properties: 0x73,
  applicationProperties: 0x74,
  data: 0x75,
  sequence: 0x76,
  value: 0x77,
  footer: 0x78,
} as const;

const SECTION_SYMBOLS = [
  'amqp:header:list',
  'amqp:delivery-annotations:map',
  'amqp:message-annotations:map',
  'amqp:properties:list',
  'amqp:application-properties:map',
  'amqp:data:binary',
  'amqp:amqp-sequence:list',
  'amqp:amqp-value:*',
  'amqp:footer:map',
];

/** The limit of all sections of a message but its body. */
export const METADATA_BYTES_MAX: number = 2 ** 20;
const BODY_SECTIONS_MAX = 65_536;

/** The sections of a message. All bytes are views of the input. */
export interface Sections {
  header: Composite<'header'> | undefined;
  annotations: Pairs | undefined;
  properties: Composite<'properties'> | undefined;
  applicationProperties: Pairs | undefined;
  /** The encoded section of the message annotations. */
  encodedAnnotations: Uint8Array | undefined;
  /** The encoded properties, application properties and footer, as they stand before and after the body. */
  readonly before: Uint8Array[];
  readonly after: Uint8Array[];
  /** The bounds of the body's sections. Both are -1 if there is no body. */
  bodyFrom: number;
  bodyTo: number;
  /** Where the contents begin if the body is one data section, else -1. */
  dataFrom: number;
}

/** Takes the sections in any order, since clients send them so. The body is not looked into. */
export function decodeSections(bytes: Uint8Array): Sections {
  const decoder = new Decoder(bytes);
  const sections: Sections = {
    header: undefined,
    annotations: undefined,
    properties: undefined,
    applicationProperties: undefined,
    encodedAnnotations: undefined,
    before: [],
    after: [],
    bodyFrom: -1,
    bodyTo: -1,
    dataFrom: -1,
  };
  let seen = 0;
  let bodySections = 0;
  let metadataBytes = 0;
  while (decoder.remaining > 0) {
    const from = decoder.position;
    const code = readSectionCode(decoder);
    const bit = 1 << (code - SECTION.header);
    const isRepeated = (seen & bit) !== 0;
    seen |= bit;
    if (code >= SECTION.data && code <= SECTION.value) {
      const continues = isRepeated && code !== SECTION.value && sections.bodyTo === from;
      if (bodySections > 0 && !continues) throw new WireViolation('the message has more than one body');
      bodySections += 1;
      if (bodySections > BODY_SECTIONS_MAX) throw new WireViolation('the body has too many sections');
      if (bodySections === 1) sections.bodyFrom = from;
      const dataFrom = skipBody(decoder, code);
      sections.dataFrom = bodySections === 1 ? dataFrom : -1;
      sections.bodyTo = decoder.position;
      continue;
    }
    if (isRepeated) throw new WireViolation('the message has a section twice');
    const valueFrom = decoder.position;
    decoder.skipValue();
    metadataBytes += decoder.position - from;
    if (metadataBytes > METADATA_BYTES_MAX) throw new WireViolation('the properties and annotations of the message exceed 1 MiB');
    decoder.position = valueFrom;
    readMetadata(decoder, code, from, sections);
  }
  return sections;
}

/** Reads the descriptor of a section. */
export function readSectionCode(decoder: Decoder): number {
  if (decoder.readU8() !== 0) throw new WireViolation('a section of the message has no descriptor');
  const key = descriptorKey(decoder.readValue(1)) ?? 0;
  const code = typeof key === 'string' ? SECTION.header + SECTION_SYMBOLS.indexOf(key) : key;
  if (code < SECTION.header || code > SECTION.footer) throw new WireViolation('the message has an unknown section');
  return code;
}

/** @returns where the contents of a data section begin, else -1. */
function skipBody(decoder: Decoder, code: number): number {
  const at = decoder.position;
  decoder.skipValue();
  const format = decoder.bytes[at];
  if (code !== SECTION.data) return -1;
  if (format === 0x40) return at + 1; // Some clients send null for an empty body.
  if (format !== 0xa0 && format !== 0xb0) throw new WireViolation('a data section is not binary');
  return at + (format === 0xa0 ? 2 : 5);
}

function readMetadata(decoder: Decoder, code: number, from: number, sections: Sections): void {
  const value = decoder.readValue(1);
  if (code === SECTION.header || code === SECTION.properties) {
    const composite = toComposite({ type: 'described', value, descriptor: { type: 'uint', value: code } });
    if (composite?.kind === 'header') sections.header = composite;
    else if (composite?.kind === 'properties') sections.properties = composite;
  } else if (value.type === 'map') {
    if (code === SECTION.messageAnnotations) sections.annotations = value.value;
    else if (code === SECTION.applicationProperties) sections.applicationProperties = value.value;
  } else if (value.type !== 'null') throw new WireViolation('annotations or application properties are not a map');
  if (code < SECTION.messageAnnotations) return;
  const encoded = decoder.bytes.subarray(from, decoder.position);
  if (code === SECTION.messageAnnotations) sections.encodedAnnotations = encoded;
  else (sections.bodyFrom < 0 ? sections.before : sections.after).push(encoded);
}
