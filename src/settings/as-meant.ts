import * as z from 'zod';
import { nearest } from '../base/nearest.js';
import { type AmountScale, bareNumberIn, judgeBareNumber } from './bare-numbers.js';
import { findPlace, type PlaceKind, type Places } from './places.js';

/*
  What people write, as the schema takes it: numbers and words in quotation marks, numbers without a unit, paths that are relative to their file. The
  schema as JSON says what is expected where, also within tables. What cannot be meant is a fault; what could surprise is read, and remarked on.
*/

export interface Remark {
  /** `mqtt.connect_timeout`, `streams.0.retention_time`. */
  readonly at: string;
  readonly isFault: boolean;
  /** Has the name in it. */
  readonly what: string;
}

export type SchemaNode = z.core.JSONSchema.BaseSchema;

/** What somebody gave for one table, such as options of a command. */
export function tableAsMeant(schema: z.ZodType, table: object): { readonly value: unknown; readonly remarks: readonly Remark[] } {
  const remarks: Remark[] = [];
  const value = asMeant(z.toJSONSchema(schema, { io: 'input' }), table, '', null, remarks);
  return { value, remarks };
}

/** @param at where it is; empty: at the top. @param places null: paths stay as they are. @param remarks takes what is to be said. @returns the value as the schema takes it. */
export function asMeant(node: SchemaNode, value: unknown, at: string, places: Places | null, remarks: Remark[]): unknown {
  if (Array.isArray(value)) {
    const items = nodeOf(node.items);
    if (items?.type === 'string') remarkOnCommas(value, at, remarks);
    return items === null ? value : value.map((item: unknown, index) => asMeant(items, item, `${at}.${index}`, places, remarks));
  }
  if (typeof value === 'object' && value !== null && !(value instanceof Date)) {
    const { properties = {}, additionalProperties } = formFor(node, value);
    const meant = Object.entries(value).flatMap(([key, inner]: [string, unknown]): [string, unknown][] => {
      const child = Object.hasOwn(properties, key) ? nodeOf(properties[key]) : nodeOf(additionalProperties);
      const place = at === '' ? key : `${at}.${key}`;
      if (child !== null) return [[key, asMeant(child, inner, place, places, remarks)]];
      if (additionalProperties !== false) return [[key, inner]];
      const near = nearest(key, Object.keys(properties));
      remarks.push({ at: place, isFault: true, what: `unknown key ${place}${near === null ? '' : `; did you mean ${near}?`}` });
      return []; // One fault is enough: the schema does not judge it, too.
    });
    return Object.fromEntries(meant);
  }
  if (isScale(node.scale)) return amountOf(node.scale, value, at, remarks);
  if (typeof value !== 'string') return value;
  if (places !== null && isPlace(node.place)) {
    const { path, remark, isFault = false } = findPlace(value, node.place, places);
    if (remark !== null) remarks.push({ at, isFault, what: `${at} ${remark}` });
    return path;
  }
  return wordAs(node, value);
}

/** Flags and variables separate the elements of a list with commas. In a file `["a, b"]` is one element, which is rarely meant. */
function remarkOnCommas(list: readonly unknown[], at: string, remarks: Remark[]): void {
  const joined = list.find((item) => typeof item === 'string' && item.includes(','));
  if (joined === undefined) return;
  const parts = list.flatMap((item) => String(item).split(',')).map((part) => part.trim());
  const meant = parts.filter((part) => part !== '').map((part) => JSON.stringify(part));
  const what = `${at} has ${JSON.stringify(joined)} as one element with a comma in it; for several, write [${meant.join(', ')}]`;
  remarks.push({ at, isFault: false, what });
}

function amountOf(scale: AmountScale, value: unknown, at: string, remarks: Remark[]): unknown {
  const bare = typeof value === 'number' ? value : typeof value === 'string' ? bareNumberIn(value) : null;
  const remark = bare === null ? null : judgeBareNumber(bare, scale);
  if (remark === null) return bare ?? value;
  remarks.push({ at, isFault: remark.isFault, what: `${at} = ${bare} ${remark.what}` });
  return remark.isFault ? scale.usual : bare; // One fault is enough: the schema does not judge it, too.
}

/** `"1884"` and `"80%"` as numbers, `"True"` as a truth, `"INFO"` as the choice "info". What does not fit stays text, and the schema says what is wrong with it. */
function wordAs(node: SchemaNode, text: string): unknown {
  const word = text.trim();
  if (node.type === 'boolean') return /^(true|false)$/i.test(word) ? word.toLowerCase() === 'true' : text;
  if (node.type !== 'integer' && node.type !== 'number') return choiceLike(node, word) ?? text;
  const digits = node.isPercent === true ? word.replace(/\s*%$/, '') : word;
  return /^-?\d+(_\d+)*$/.test(digits) && digits.length <= 20 ? Number(digits.replaceAll('_', '')) : text;
}

/** `INFO` for "info". @returns null if the setting has no such choice. */
function choiceLike(node: SchemaNode, word: string): string | null {
  const choices = [node, ...(node.anyOf ?? [])].flatMap((form) => form.enum ?? []);
  const same = choices.filter((choice) => typeof choice === 'string' && choice.toLowerCase() === word.toLowerCase());
  return same.length === 1 ? String(same[0]) : null;
}

/** Of several forms of a table the one whose fixed texts, such as `type`, are those of the value. */
export function formFor(node: SchemaNode, value: object): SchemaNode {
  const forms = node.oneOf ?? node.anyOf ?? [];
  const fits = (form: SchemaNode): boolean =>
    Object.entries(form.properties ?? {}).every(([key, property]) => {
      const fixed = nodeOf(property)?.const;
      return fixed === undefined || Reflect.get(value, key) === fixed;
    });
  return forms.find((form) => form.properties !== undefined && fits(form)) ?? node;
}

export function nodeOf(node: SchemaNode['items'] | SchemaNode['additionalProperties']): SchemaNode | null {
  return typeof node === 'object' && !Array.isArray(node) ? node : null;
}

export function isScale(given: unknown): given is AmountScale {
  return typeof given === 'object' && given !== null && 'kind' in given && 'usual' in given;
}

function isPlace(given: unknown): given is PlaceKind {
  return given === 'file' || given === 'data' || given === 'socket';
}
