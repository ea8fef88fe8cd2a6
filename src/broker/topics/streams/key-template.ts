import type { KeyTemplate } from '../../core/model.js';

/*
  What becomes the key of a record, of a topic like `site/7/pump/3`:

    {topic}               the whole topic; the default
    {level:2}             one level of it, counted from 1: `7`; empty if there is none
    {level:2}-{level:4}   `7-3`
*/

const PART = /\{([^{}]*)\}/g;
const LEVEL = /^level:([1-9]\d{0,4})$/;

export const WHOLE_TOPIC = '{topic}';

/** @returns what is wrong with the template, in words; null if nothing. */
export function faultOfTemplate(template: string): string | null {
  for (const [whole, name] of template.matchAll(PART))
    if (name !== 'topic' && !LEVEL.test(name)) return `unknown placeholder ${whole}; use {topic} and {level:N}`;
  if (/[{}]/.test(template.replace(PART, ''))) return 'unbalanced braces';
  return null;
}

/** The key that a template without faults makes of a topic. */
export function keyOf(template: string, topic: string): string {
  if (template === WHOLE_TOPIC) return topic;
  const levels = topic.split('/');
  return template.replace(PART, (_whole, name: string) =>
    name === 'topic' ? topic : (levels[Number(name.slice('level:'.length)) - 1] ?? ''),
  );
}

export function parseTemplate(template: string): KeyTemplate {
  return template.split(PART).map((part, at) => {
    if (at % 2 === 0) return new TextEncoder().encode(part);
    return part === 'topic' ? 0 : Number(part.slice('level:'.length));
  });
}

const SLASH = 0x2f;

/** Builds keys from the bytes of topics. A key is the first `length` of `bytes`, and is valid until the next call. */
export class KeyBuilder {
  bytes: Uint8Array = new Uint8Array(256);
  length = 0;

  build(template: KeyTemplate, topic: Uint8Array, from: number, to: number): void {
    this.length = 0;
    for (const part of template) {
      if (typeof part !== 'number') this.#add(part, 0, part.length);
      else if (part === 0) this.#add(topic, from, to);
      else this.#addLevel(part, topic, from, to);
    }
  }

  #addLevel(wanted: number, topic: Uint8Array, from: number, to: number): void {
    let start = from;
    for (let level = 1; level < wanted && start < to; start += 1) if (topic[start] === SLASH) level += 1;
    let end = start;
    while (end < to && topic[end] !== SLASH) end += 1;
    this.#add(topic, start, end);
  }

  #add(source: Uint8Array, from: number, to: number): void {
    const length = this.length + to - from;
    if (length > this.bytes.length) {
      const grown = new Uint8Array(2 * length);
      grown.set(this.bytes);
      this.bytes = grown;
    }
    for (let at = from; at < to; at += 1) this.bytes[this.length + at - from] = source[at];
    this.length = length;
  }
}
