import { InvalidArgumentError, Option } from 'commander';
import * as z from 'zod';
import type { AnyQuestion } from '../../admin/questions/question.js';
import { isSecretField } from '../../admin/questions/secret-fields.js';
import { firstLine } from './password-file.js';
import { wholeNumber } from './verb.js';

/* Turns the fields of a question into command-line arguments and flags, using the question's JSON Schema. */

type Schema = z.core.JSONSchema.BaseSchema;

export interface Field {
  readonly name: string;
  readonly schema: Schema;
  readonly isRequired: boolean;
  readonly isSecret: boolean;
}

export interface FieldFlag {
  readonly field: string;
  readonly option: Option;
  /** Reads the field from the flags that commander parsed. Returns undefined if the question's default applies. */
  readonly read: (flags: Readonly<Record<string, unknown>>) => unknown;
}

export function fieldsOf({ asks }: AnyQuestion): readonly Field[] {
  const { properties = {}, required = [] } = z.toJSONSchema(asks, { io: 'input', unrepresentable: 'any' });
  return Object.entries(properties).flatMap(([name, schema]) =>
    typeof schema === 'object' ? [{ name, schema, isRequired: required.includes(name), isSecret: isSecretField(asks, name) }] : [],
  );
}

/** `clientId` becomes `client-id`, and `isPast` becomes `past`. */
export function wordsOf(name: string): string {
  return name
    .replace(/^is(?=[A-Z])/, '')
    .replace(/(?<=.)[A-Z]/g, '-$&')
    .replaceAll('_', '-')
    .toLowerCase();
}

/** The allowed values of a field that is an enumeration; otherwise none. */
export function choicesOf(schema: Schema): readonly string[] {
  return alternativesOf(schema)
    .flatMap((alternative) => alternative.enum ?? [])
    .filter((value) => value !== null && value !== '')
    .map(String);
}

/** @param spelling replaces the derived one, in commander's form: `-q, --qos <qos>`. */
export function flagOf({ name, schema, isRequired }: Field, spelling?: string): FieldFlag {
  const help = helpOf(schema);
  if (name === 'password') return passwordFlag();
  if (hasType(schema, 'boolean')) {
    const isOn = schema.default === true;
    const option = new Option(spelling ?? `--${isOn ? 'no-' : ''}${wordsOf(name)}`, isOn ? `turn off: ${help}` : help);
    // Commander stores a flag such as `--no-local` as `local: false`.
    return { field: name, option, read: (flags) => (flags[option.attributeName()] === !option.negate ? !isOn : undefined) };
  }
  const item = itemOf(schema);
  const option = new Option(spelling ?? `--${wordsOf(name)} <${placeholderOf(schema)}>`, item === null ? help : `${help}; may be repeated`);
  if (choicesOf(schema).length > 0) option.choices(choicesOf(schema));
  option.argParser((text, previous: unknown) => {
    if (item === null) return parseField(schema, text);
    return [...(Array.isArray(previous) && previous !== schema.default ? previous : []), parseField(item, text)];
  });
  if (schema.default !== undefined && schema.default !== null) option.default(schema.default);
  return { field: name, option: option.makeOptionMandatory(isRequired), read: (flags) => flags[option.attributeName()] };
}

/** Converts what the user typed to the type of the field. @throws InvalidArgumentError. */
export function parseField(schema: Schema, text: string): unknown {
  const choices = choicesOf(schema);
  if (choices.length > 0 && !choices.includes(text)) throw new InvalidArgumentError(`Must be ${alternativesText(choices)}.`);
  if (hasType(schema, 'string')) return text;
  if (hasType(schema, 'integer')) return text.startsWith('-') ? -wholeNumber(text.slice(1)) : wholeNumber(text);
  if (hasType(schema, 'number')) {
    if (!/^-?\d{1,15}(\.\d+)?$/.test(text)) throw new InvalidArgumentError('Must be a number.');
    return Number(text);
  }
  if (isPair(schema)) {
    const equals = text.indexOf('=');
    if (equals < 1) throw new InvalidArgumentError('Must have the form name=value.');
    return [text.slice(0, equals), text.slice(equals + 1)];
  }
  if (!hasType(schema, 'object') && !hasType(schema, 'array')) return text;
  try {
    return JSON.parse(text);
  } catch {
    throw new InvalidArgumentError('Must be JSON.');
  }
}

/** The description of a field, in the lower case of commander's own help. */
export function helpOf({ description = '' }: Schema): string {
  return /^[A-Z][a-z]*\b/.test(description) && !description.startsWith('Kafka')
    ? description[0].toLowerCase() + description.slice(1)
    : description;
}

/** A password on the command line would be visible to other users of the machine, so it is read from a file. */
function passwordFlag(): FieldFlag {
  return {
    field: 'password',
    option: new Option('--password-file <file>', 'file with the password in its first line; - reads standard input'),
    read: ({ passwordFile }) => (typeof passwordFile === 'string' ? firstLine(passwordFile) : undefined),
  };
}

function placeholderOf(schema: Schema): string {
  const item = itemOf(schema);
  if (item !== null) return placeholderOf(item);
  if (choicesOf(schema).length > 0) return 'choice';
  if (hasType(schema, 'string')) return schema.description?.includes('wildcards') ? 'pattern' : 'text';
  if (hasType(schema, 'integer') || hasType(schema, 'number')) return 'number';
  return isPair(schema) ? 'name=value' : 'json';
}

function alternativesOf(schema: Schema): readonly Schema[] {
  return schema.anyOf?.flatMap((choice) => (typeof choice === 'object' ? alternativesOf(choice) : [])) ?? [schema];
}

export function hasType(schema: Schema, type: string): boolean {
  return alternativesOf(schema).some((alternative) => [alternative.type].flat().some((known) => known === type));
}

function isPair({ prefixItems }: Schema): boolean {
  return prefixItems?.length === 2;
}

/** The schema of a list's elements, or null if the field is not a list. */
function itemOf(schema: Schema): Schema | null {
  const items = alternativesOf(schema).find(({ type }) => type === 'array')?.items;
  return typeof items === 'object' && !Array.isArray(items) ? items : null;
}

function alternativesText(choices: readonly string[]): string {
  return choices.length === 1 ? choices[0] : `${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`;
}
