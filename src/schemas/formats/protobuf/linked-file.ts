import { clone, createFileRegistry, type DescFile, fromBinary } from '@bufbuild/protobuf';
import {
  type DescriptorProto,
  type EnumDescriptorProto,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FieldDescriptorProto_Type as Type,
} from '@bufbuild/protobuf/wkt';
import type { SchemaSource } from '../codec.js';
import { checkDepth } from '../work-meter.js';
import { BUILT_IN_IMPORTS } from './built-in-imports.js';
import { jsonNameOf, type ParsedText, parseProtoText } from './text-to-descriptor.js';

const IDENTIFIER = /^[A-Za-z_]\w*$/;
const FIELD_NUMBER_MAX = 2 ** 29 - 1;
const FULL_NAME_LENGTH_MAX = 500;

export interface LinkedFile {
  readonly file: DescFile;
  readonly customOptions: readonly string[];
}

export function isDescriptor(text: string): boolean {
  return /^[A-Za-z0-9+/\r\n]+={0,2}$/.test(text.trim());
}

function parse(text: string): ParsedText {
  if (!isDescriptor(text)) return parseProtoText(text);
  const file = fromBinary(FileDescriptorProtoSchema, Buffer.from(text, 'base64'));
  return { file, customOptions: unknownFieldsOf(file, '') };
}

function unknownFieldsOf(value: unknown, path: string): string[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    key === '$unknown' ? [path + JSON.stringify(inner)] : unknownFieldsOf(inner, `${path}/${key}`),
  );
}

/** Parses a schema and its imports, and resolves the names of their types. */
export function linkProto({ text, imports }: SchemaSource): LinkedFile {
  const files = new Map<string, FileDescriptorProto>();
  const names = new TypeNames();
  const link = (file: FileDescriptorProto, depth: number): void => {
    checkDepth(depth);
    for (const name of file.dependency) {
      if (files.has(name)) continue;
      const found = imports.findLast((one) => one.name === name)?.text ?? BUILT_IN_IMPORTS.get(name);
      if (found === undefined) continue;
      const imported = typeof found === 'string' ? parse(found).file : clone(FileDescriptorProtoSchema, found);
      imported.name = name;
      files.set(name, imported);
      link(imported, depth + 1);
    }
    names.link(file);
    const missing = file.dependency.find((name) => !files.has(name));
    if (missing !== undefined) throw new Error(`the import "${missing}" is neither built in nor among the references`);
  };
  const { file: proto, customOptions } = parse(text);
  link(proto, 0);
  proto.name ||= 'default';
  while (files.has(proto.name)) proto.name = `_${proto.name}`;
  const set = { $typeName: 'google.protobuf.FileDescriptorSet', file: names.linked } as const;
  const file = createFileRegistry(set).getFile(proto.name);
  if (file === undefined) throw new Error('the descriptor is invalid');
  return { file, customOptions };
}

class TypeNames {
  /** Each file comes after its imports. */
  readonly linked: FileDescriptorProto[] = [];
  readonly #types = new Map<string, Type>();

  link(file: FileDescriptorProto): void {
    const scope = file.package === '' ? '' : `.${file.package}`;
    for (const part of scope.split('.').slice(1)) checkName(part);
    this.#declare(scope, file.messageType, file.enumType);
    this.#resolve(scope, file.messageType, file.extension);
    for (const method of file.service.flatMap((one) => one.method)) {
      method.inputType = this.#find(scope, method.inputType);
      method.outputType = this.#find(scope, method.outputType);
    }
    this.linked.push(file);
  }

  #declare(scope: string, messages: readonly DescriptorProto[], enums: readonly EnumDescriptorProto[]): void {
    if (scope.length > FULL_NAME_LENGTH_MAX) throw new Error(`a full name has more than ${FULL_NAME_LENGTH_MAX} characters`);
    for (const declared of [...messages, ...enums]) {
      const name = `${scope}.${declared.name}`;
      checkName(declared.name);
      if (this.#types.has(name)) throw new Error(`type "${name.slice(1)}" is defined twice`);
      this.#types.set(name, 'field' in declared ? Type.MESSAGE : Type.ENUM);
      if ('field' in declared) this.#declare(name, declared.nestedType, declared.enumType);
      else if (declared.value.length === 0) throw new Error(`enum "${declared.name}" has no value`);
    }
  }

  #resolve(scope: string, messages: readonly DescriptorProto[], fields: readonly FieldDescriptorProto[]): void {
    for (const field of fields) {
      checkName(field.name);
      if (field.number < 1 || field.number > FIELD_NUMBER_MAX) throw new Error(`field "${field.name}" has an invalid number`);
      if (field.extendee === '') field.jsonName ||= jsonNameOf(field.name);
      else field.extendee = this.#find(scope, field.extendee);
      if (field.typeName === '') continue;
      field.typeName = this.#find(scope, field.typeName);
      if (field.type !== Type.GROUP) field.type = this.#types.get(field.typeName) ?? Type.MESSAGE;
    }
    for (const { name, nestedType, field, extension } of messages) {
      const distinct = new Set(field.flatMap((one) => [one.number, jsonNameOf(one.name)]));
      if (distinct.size < 2 * field.length) throw new Error(`two fields of "${name}" have the same number or JSON name`);
      this.#resolve(`${scope}.${name}`, nestedType, [...field, ...extension]);
    }
  }

  /** Searches from the innermost scope outwards. */
  #find(scope: string, name: string): string {
    if (this.#types.has(name)) return name;
    for (let outer = scope; ; outer = outer.slice(0, outer.lastIndexOf('.'))) {
      if (this.#types.has(`${outer}.${name}`)) return `${outer}.${name}`;
      if (outer === '') throw new Error(`type "${name}" is not defined`);
    }
  }
}

function checkName(name: string): void {
  if (!IDENTIFIER.test(name) || name === '__proto__') throw new Error(`invalid name: ${JSON.stringify(name)}`);
}
