import { isFields } from '../../base/values.js';
import type { DecoderMemory } from '../../rules/ports.js';
import { type Message, messagesOf } from './data-types.js';

/* What the birth of a node or device has declared. Sinks store it as a JSON array of `Stored`, so this is part of the data format. */

type Stored = readonly [name: string, alias: string | null, type: number | null, members?: readonly Stored[]];

interface Declaration {
  readonly name: string;
  readonly type: number | null;
  /** The metrics inside a template. */
  readonly members: Declarations | null;
}

export interface Declarations {
  readonly byAlias: ReadonlyMap<string, Declaration>;
  readonly byName: ReadonlyMap<string, Declaration>;
}

/** Saves parsing a birth for each message. An entry counts only while the memory has the same text. */
const PARSED = new WeakMap<DecoderMemory, Map<string, { readonly text: string; readonly declarations: Declarations }>>();

export function noteBirth(memory: DecoderMemory, key: string, metrics: readonly Message[]): void {
  const text = JSON.stringify(storedFormOf(metrics));
  if (memory.get(key) !== text) memory.set(key, text);
}

export function recallBirth(memory: DecoderMemory, key: string): Declarations | null {
  const text = memory.get(key);
  if (text === undefined) return null;
  const known = PARSED.get(memory)?.get(key);
  if (known?.text === text) return known.declarations;
  const declarations = declarationsOf(JSON.parse(text));
  PARSED.set(memory, (PARSED.get(memory) ?? new Map()).set(key, { text, declarations }));
  return declarations;
}

function storedFormOf(metrics: readonly Message[]): Stored[] {
  return metrics.flatMap(({ name, alias, datatype, template_value: template }): Stored[] => {
    if (typeof name !== 'string') return [];
    const plain = [name, alias === undefined ? null : String(alias), typeof datatype === 'number' ? datatype : null] as const;
    return [isFields(template) ? [...plain, storedFormOf(messagesOf(template.metrics))] : plain];
  });
}

function declarationsOf(stored: readonly Stored[]): Declarations {
  const byAlias = new Map<string, Declaration>();
  const byName = new Map<string, Declaration>();
  for (const [name, alias, type, members] of stored) {
    const declaration = { name, type, members: members === undefined ? null : declarationsOf(members) };
    byName.set(name, declaration);
    if (alias !== null) byAlias.set(alias, declaration);
  }
  return { byAlias, byName };
}
