import { WireViolation } from '../../../../wire/violation.js';
import { DEFINITIONS } from './definitions.js';
import { integerIn, NULL, type Pairs, textIn, type Value } from './values.js';

interface FieldTypes {
  boolean: boolean;
  ubyte: number;
  ushort: number;
  uint: number;
  ulong: bigint;
  timestamp: bigint;
  string: string;
  symbol: string;
  binary: Uint8Array;
  map: Pairs;
  '*': Value;
}

export type Kind = keyof typeof DEFINITIONS;
type Fields<Of extends Kind> = (typeof DEFINITIONS)[Of]['fields'];
type TypeOf<Field> = FieldTypes[(Field extends `${infer Type}!` ? Type : Field) & keyof FieldTypes];

/** A composite value with named fields. A field that is null or missing is undefined. */
export type Composite<Of extends Kind = Kind> = Of extends Kind
  ? { readonly kind: Of } & {
      readonly [Name in keyof Fields<Of> as Fields<Of>[Name] extends `${string}!` ? Name : never]: TypeOf<Fields<Of>[Name]>;
    } & {
      readonly [Name in keyof Fields<Of> as Fields<Of>[Name] extends `${string}!` ? never : Name]?: TypeOf<Fields<Of>[Name]> | undefined;
    }
  : never;

interface Layout {
  readonly kind: Kind;
  readonly descriptor: Value;
  readonly fields: readonly { readonly name: string; readonly type: keyof FieldTypes; readonly isMandatory: boolean }[];
}

/** A descriptor is a code or a symbol. Codes are numbers here. */
const LAYOUTS: ReadonlyMap<unknown, Layout> = new Map(
  (Object.keys(DEFINITIONS) as Kind[]).flatMap((kind): [unknown, Layout][] => {
    const { code, fields } = DEFINITIONS[kind];
    const layout: Layout = {
      kind,
      descriptor: { type: 'ulong', value: BigInt(code) },
      fields: Object.entries<string>(fields).map(([name, type]) => ({
        name,
        type: type.replace('!', '') as keyof FieldTypes,
        isMandatory: type.endsWith('!'),
      })),
    };
    return [
      [code, layout],
      [`amqp:${kind}:list`, layout],
    ];
  }),
);

const INTEGER_MAX = { ubyte: 0xff, ushort: 0xffff, uint: 0xffff_ffff } as const;

/** Returns the code or the symbol of a descriptor. */
export function descriptorKey(descriptor: Value): number | string | undefined {
  return descriptor.type === 'symbol' ? descriptor.value : integerIn(descriptor);
}

/** Returns undefined if the value has no descriptor of a composite type. Fields of the wrong type throw `WireViolation`. */
export function toComposite(value: Value | undefined): Composite | undefined {
  if (value?.type !== 'described') return undefined;
  const layout = LAYOUTS.get(descriptorKey(value.descriptor));
  if (layout === undefined) return undefined;
  if (value.value.type !== 'list') throw new WireViolation(`${layout.kind} is not a list`);
  const elements = value.value.value;
  const composite: Record<string, unknown> = { kind: layout.kind };
  for (let i = 0; i < layout.fields.length; i += 1) {
    const { name, type, isMandatory } = layout.fields[i];
    if (i < elements.length && elements[i].type !== 'null') {
      const field = toField(type, elements[i]);
      if (field === undefined) throw new WireViolation(`the field ${name} of ${layout.kind} is not a valid ${type}`);
      composite[name] = field;
    } else if (isMandatory) throw new WireViolation(`${layout.kind} lacks the mandatory field ${name}`);
  }
  return composite as Composite;
}

/** Clients confuse strings with symbols, and the widths of integers, so any value that fits is taken. */
function toField(type: keyof FieldTypes, value: Value): unknown {
  if (value.type === type) return value.value;
  switch (type) {
    case '*':
      return value;
    case 'string':
    case 'symbol':
      return textIn(value);
    case 'ubyte':
    case 'ushort':
    case 'uint': {
      const integer = integerIn(value) ?? -1;
      return integer >= 0 && integer <= INTEGER_MAX[type] ? integer : undefined;
    }
    case 'ulong': {
      const integer = integerIn(value) ?? -1;
      return integer >= 0 ? BigInt(integer) : undefined;
    }
    default:
      return undefined;
  }
}

export function fromComposite(composite: Composite): Value {
  const layout = LAYOUTS.get(DEFINITIONS[composite.kind].code) as Layout;
  const given: Readonly<Record<string, unknown>> = composite;
  const elements: Value[] = [];
  for (let i = 0; i < layout.fields.length; i += 1) {
    const { name, type } = layout.fields[i];
    const value = given[name];
    if (value === undefined) continue;
    while (elements.length < i) elements.push(NULL);
    elements.push((type === '*' ? value : { type, value }) as Value);
  }
  return { type: 'described', value: { type: 'list', value: elements }, descriptor: layout.descriptor };
}
