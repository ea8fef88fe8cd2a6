import { create, type DescMessage, fromJson, type JsonObject, type MessageShape } from '@bufbuild/protobuf';
import * as wkt from '@bufbuild/protobuf/wkt';
import protobuf from 'protobufjs';
import { canonicalJson } from '../plain-json.js';

/* protobufjs only parses here. Its own conversion to descriptors is wrong for maps and nested types, and its codecs generate code. */

const { FieldDescriptorProto_Type: Type, FieldDescriptorProto_Label: Label } = wkt;
const SCALAR = /^(?:double|float|bool|string|bytes|(?:[us]?int|s?fixed)(?:32|64))$/;
const STRING_OR_COMMENT = /("(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?)|\/\/.*|\/\*[\s\S]*?(?:\*\/|$)/g;
/** The parser's time grows with the square of these counts. */
const STATEMENTS_MAX = 2000;
const EXTENSIONS_MAX = 200;

export interface ParsedText {
  /** The names of its types are not resolved yet. */
  readonly file: wkt.FileDescriptorProto;
  /** Options in parentheses, which are not carried into the descriptor. */
  readonly customOptions: readonly string[];
}

export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
}

export function parseProtoText(text: string): ParsedText {
  const code = text.replace(STRING_OR_COMMENT, (all, quoted?: string) => quoted ?? all.replace(/.+/g, ' '));
  if (code.split(/[;{]/).length > STATEMENTS_MAX) throw new Error(`the file has more than ${STATEMENTS_MAX} statements`);
  if (/^\s*edition\b/.test(code)) throw new Error('editions are supported only as a descriptor in base64');
  const bare = code.replace(STRING_OR_COMMENT, '');
  if (bare.split('{').length > bare.split('}').length) throw new Error('a closing brace is missing');
  const extensions = (bare.match(/\bextend\s+[\w.]+\s*\{[^}]*/g) ?? []).join().split(';').length - 1;
  if (extensions > EXTENSIONS_MAX) throw new Error(`the file has more than ${EXTENSIONS_MAX} extension fields`);
  // protobufjs would round a 64-bit default, so it gets such a number as a string.
  const parsed = protobuf.parse(code.replace(/([[,]\s*default\s*=\s*)(-?[1-9]\d{15,})(?=\s*[\],])/g, '$1"$2"'), { keepCase: true });
  const scope = parsed.package === undefined ? parsed.root : parsed.root.define(parsed.package);
  const dependency = [...new Set([...(parsed.imports ?? []), ...(parsed.weakImports ?? [])])];
  const publicImports = [...code.matchAll(/\bimport\s+public\s*["']([^"']+)/g)].map(([, name]) => dependency.indexOf(name));
  const converter = new Converter();
  const { nestedType, ...declarations } = converter.declarationsOf(scope);
  const file = create(wkt.FileDescriptorProtoSchema, {
    ...(parsed.package === undefined ? {} : { package: parsed.package }),
    syntax: /\bsyntax\s*=\s*["'](\w*)/.exec(code)?.[1] ?? 'proto2',
    dependency,
    publicDependency: publicImports.filter((at) => at >= 0),
    messageType: nestedType,
    ...declarations,
    service: scope.nestedArray.filter((one) => one instanceof protobuf.Service).map((one) => converter.rpcsOf(one)),
    ...converter.optionsOf(wkt.FileOptionsSchema, '', { ...parsed.root.options, ...scope.options }),
  });
  return { file, customOptions: converter.customOptions.sort() };
}

class Converter {
  readonly customOptions: string[] = [];

  declarationsOf({ nestedArray }: protobuf.NamespaceBase): Pick<wkt.DescriptorProto, 'nestedType' | 'enumType' | 'extension'> {
    return {
      nestedType: nestedArray.filter((one) => one instanceof protobuf.Type).map((one) => this.#messageOf(one)),
      enumType: nestedArray.filter((one) => one instanceof protobuf.Enum).map((one) => this.#enumOf(one)),
      extension: nestedArray.filter((one) => one instanceof protobuf.Field).map((one) => this.#fieldOf(one)),
    };
  }

  optionsOf<D extends DescMessage>(schema: D, owner: string, given: JsonObject = {}): { options?: MessageShape<D> } {
    const entries = Object.entries(given);
    for (const [name, value] of entries) if (name.startsWith('(')) this.customOptions.push(canonicalJson([owner, name, value]));
    const standard = entries.filter(([name]) => schema.fields.some((field) => field.name === name && field.fieldKind !== 'list'));
    return standard.length === 0 ? {} : { options: fromJson(schema, Object.fromEntries(standard)) };
  }

  rpcsOf({ name, methodsArray, options }: protobuf.Service): wkt.ServiceDescriptorProto {
    const method = methodsArray.map((one) => ({
      name: one.name,
      inputType: one.requestType,
      outputType: one.responseType,
      clientStreaming: one.requestStream === true,
      serverStreaming: one.responseStream === true,
      ...this.optionsOf(wkt.MethodOptionsSchema, one.fullName, one.options),
    }));
    return create(wkt.ServiceDescriptorProtoSchema, { name, method, ...this.optionsOf(wkt.ServiceOptionsSchema, name, options) });
  }

  #messageOf(type: protobuf.Type): wkt.DescriptorProto {
    const isSynthetic = ({ fieldsArray }: protobuf.OneOf): number => Number(fieldsArray[0]?.options?.proto3_optional === true);
    const oneofs = type.oneofsArray.toSorted((one, other) => isSynthetic(one) - isSynthetic(other));
    const message = create(wkt.DescriptorProtoSchema, {
      name: type.name,
      ...this.declarationsOf(type),
      oneofDecl: oneofs.map(({ name }) => ({ name })),
      extensionRange: rangesOf(type.extensions, 1),
      reservedRange: rangesOf(type.reserved, 1),
      reservedName: (type.reserved ?? []).filter((one) => typeof one === 'string'),
      ...this.optionsOf(wkt.MessageOptionsSchema, type.fullName, type.options),
    });
    for (const parsed of type.fieldsArray.filter(({ declaringField }) => declaringField === null)) {
      const field = this.#fieldOf(parsed);
      if (parsed.partOf !== null) field.oneofIndex = oneofs.indexOf(parsed.partOf);
      message.field.push(field);
      if (!(parsed instanceof protobuf.MapField)) continue;
      const entry = [parsed.keyType, parsed.type].map((name, at) => ({
        name: ['key', 'value'][at],
        number: at + 1,
        label: Label.OPTIONAL,
        ...typeOf(name),
      }));
      message.nestedType.push(create(wkt.DescriptorProtoSchema, { name: field.typeName, field: entry, options: { mapEntry: true } }));
    }
    return message;
  }

  #fieldOf(field: protobuf.Field): wkt.FieldDescriptorProto {
    const { name, options = {} } = field;
    const single = Reflect.get(field, 'rule') === 'required' ? Label.REQUIRED : Label.OPTIONAL;
    const nested = field.parent?.get(field.type);
    const isGroup =
      nested instanceof protobuf.Type && Reflect.get(nested, 'group') === true && name.toLowerCase() === field.type.toLowerCase();
    return create(wkt.FieldDescriptorProtoSchema, {
      name: isGroup ? name.toLowerCase() : name,
      number: field.id,
      label: field.repeated || field.map ? Label.REPEATED : single,
      ...typeOf(field.map ? `${jsonNameOf(`_${name}`)}Entry` : field.type),
      ...(isGroup ? { type: Type.GROUP } : {}),
      ...(field.extend === undefined ? {} : { extendee: field.extend }),
      ...(options.proto3_optional === true ? { proto3Optional: true } : {}),
      ...(options.json_name === undefined ? {} : { jsonName: String(options.json_name) }),
      ...(options.default === undefined ? {} : { defaultValue: defaultText(options.default) }),
      ...this.optionsOf(wkt.FieldOptionsSchema, field.fullName, options),
    });
  }

  #enumOf({ name, fullName, values, valuesOptions, reserved = [], options }: protobuf.Enum): wkt.EnumDescriptorProto {
    return create(wkt.EnumDescriptorProtoSchema, {
      name,
      value: Object.entries(values).map(([symbol, number]) => ({
        name: symbol,
        number,
        ...this.optionsOf(wkt.EnumValueOptionsSchema, `${fullName}.${symbol}`, valuesOptions?.[symbol]),
      })),
      reservedRange: rangesOf(reserved, 0),
      reservedName: reserved.filter((one) => typeof one === 'string'),
      ...this.optionsOf(wkt.EnumOptionsSchema, fullName, options),
    });
  }
}

function defaultText(value: unknown): string {
  return typeof value === 'number' ? String(value).replace('Infinity', 'inf').replace('NaN', 'nan') : String(value);
}

function typeOf(name: string): { type: wkt.FieldDescriptorProto_Type } | { typeName: string } {
  return SCALAR.test(name) ? { type: Reflect.get(Type, name.toUpperCase()) } : { typeName: name };
}

/** @param past is 1 where the descriptor's ranges exclude their end. */
function rangesOf(ranges: readonly (string | number[])[] | undefined, past: number): { start: number; end: number }[] {
  return (ranges ?? []).filter((range) => typeof range !== 'string').map(([start, end]) => ({ start, end: end + past }));
}
