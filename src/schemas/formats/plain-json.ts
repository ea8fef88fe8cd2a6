import { checkDepth, WorkMeter } from './work-meter.js';

export type JsonObject = Readonly<Record<string, unknown>>;

export function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** A text that is equal for equal values, whatever the order of their keys. */
export function canonicalJson(value: unknown, meter: WorkMeter = new WorkMeter(), depth = 0): string {
  checkDepth(depth);
  const inner = (item: unknown): string => canonicalJson(item, meter, depth + 1);
  let text: string;
  if (Array.isArray(value)) text = `[${value.map(inner).join()}]`;
  else if (isObject(value))
    text = `{${Object.keys(value)
      .sort()
      .map((key) => `${inner(key)}:${inner(value[key])}`)
      .join()}}`;
  else text = typeof value === 'string' ? JSON.stringify(value) : String(value);
  meter.spend(4 + (text.length >> 5));
  return text;
}

/** Parses the text of a schema, and limits its nesting. */
export function parseDocument(text: string): unknown {
  const visit = (value: unknown, depth: number): void => {
    checkDepth(depth);
    if (typeof value === 'object' && value !== null) for (const inner of Object.values(value)) visit(inner, depth + 1);
  };
  const document: unknown = JSON.parse(text);
  visit(document, 0);
  return document;
}
