import { isUtf8 } from 'node:buffer';
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { checkDepth, DEPTH_MAX, WorkMeter } from '../work-meter.js';

/* The library's decoder ignores wire types, required fields and the ends of nested messages, so it accepts much that is not Protobuf. */

interface Slot {
  readonly name: string;
  readonly wireType: WireType;
  readonly isPackable: boolean;
  readonly isText: boolean;
  /** It is a function because messages may be recursive. */
  readonly layout: (() => Layout) | null;
}

interface Layout {
  readonly slots: ReadonlyMap<number, Slot>;
  readonly required: readonly DescField[];
}

const LAYOUTS = new WeakMap<DescMessage, Layout>();

function wireTypeOf(scalar: ScalarType): WireType {
  if (scalar === ScalarType.STRING || scalar === ScalarType.BYTES) return WireType.LengthDelimited;
  if ([ScalarType.DOUBLE, ScalarType.FIXED64, ScalarType.SFIXED64].includes(scalar)) return WireType.Bit64;
  return [ScalarType.FLOAT, ScalarType.FIXED32, ScalarType.SFIXED32].includes(scalar) ? WireType.Bit32 : WireType.Varint;
}

function valueSlot(name: string, scalar: ScalarType | undefined, message?: DescMessage): Slot {
  return {
    name,
    wireType: message === undefined ? wireTypeOf(scalar ?? ScalarType.INT32) : WireType.LengthDelimited,
    isPackable: false,
    isText: scalar === ScalarType.STRING,
    layout: message === undefined ? null : () => layoutOf(message),
  };
}

function slotOf(field: DescField): Slot {
  const slot = valueSlot(field.name, field.scalar, field.message);
  if (field.fieldKind === 'map') {
    const slots = new Map<number, Slot>().set(1, valueSlot(field.name, field.mapKey)).set(2, slot);
    return { ...valueSlot(field.name, ScalarType.BYTES), layout: () => ({ slots, required: [] }) };
  }
  if ('delimitedEncoding' in field && field.delimitedEncoding) return { ...slot, wireType: WireType.StartGroup };
  return { ...slot, isPackable: field.fieldKind === 'list' && slot.wireType !== WireType.LengthDelimited };
}

function layoutOf(message: DescMessage): Layout {
  let layout = LAYOUTS.get(message);
  if (layout === undefined) {
    const required = message.fields.filter(({ presence }) => presence === FeatureSet_FieldPresence.LEGACY_REQUIRED);
    layout = { slots: new Map(message.fields.map((field) => [field.number, slotOf(field)])), required };
    LAYOUTS.set(message, layout);
  }
  return layout;
}

/** Unknown fields pass, as Protobuf specifies. The meter also pays for decoding, which visits each declared field of each message. */
export function checkWire(message: DescMessage, bytes: Uint8Array): void {
  const reader = new BinaryReader(bytes);
  const meter = new WorkMeter().begin(bytes.length, message.fields.length);

  function checkFields({ slots, required }: Layout, end: number, group: number, depth: number): void {
    checkDepth(depth);
    meter.spend(4 + slots.size / 2);
    const seen = required.length === 0 ? null : new Set<number>();
    while (group !== 0 || reader.pos < end) {
      meter.spend(2);
      const [number, wireType] = reader.tag();
      if (wireType === WireType.EndGroup && number === group) break;
      const slot = slots.get(number);
      seen?.add(number);
      if (slot === undefined) reader.skip(wireType, number, DEPTH_MAX - depth);
      else if (wireType !== slot.wireType && !(slot.isPackable && wireType === WireType.LengthDelimited))
        throw new Error(`field "${slot.name}" has wire type ${wireType} instead of ${slot.wireType}`);
      else if (wireType === WireType.LengthDelimited) checkDelimited(slot, end, depth);
      else if (slot.layout === null) skipScalar(wireType);
      else checkFields(slot.layout(), end, number, depth + 1);
    }
    if (reader.pos > end) throw new Error('a field is longer than its message');
    for (const { name, number } of required) if (!seen?.has(number)) throw new Error(`the required field "${name}" is missing`);
  }

  function skipScalar(wireType: WireType): void {
    if (wireType === WireType.Varint) reader.bool();
    else reader.pos += wireType === WireType.Bit32 ? 4 : 8;
  }

  function checkDelimited(slot: Slot, outerEnd: number, depth: number): void {
    const end = reader.uint32() + reader.pos;
    if (end > outerEnd) throw new Error(`field "${slot.name}" is longer than its message`);
    if (slot.isText && !isUtf8(bytes.subarray(reader.pos, end))) throw new Error(`field "${slot.name}" is not UTF-8`);
    if (slot.layout !== null) checkFields(slot.layout(), end, 0, depth + 1);
    while (slot.isPackable && reader.pos < end) {
      meter.spend(2);
      skipScalar(slot.wireType);
    }
    if (reader.pos > end) throw new Error(`field "${slot.name}" ends within a number`);
    reader.pos = end;
  }

  try {
    checkFields(layoutOf(message), bytes.length, 0, 1);
  } catch (cause) {
    throw new Error(`invalid Protobuf message ${message.typeName}: ${(cause as Error).message}`, { cause });
  }
}
