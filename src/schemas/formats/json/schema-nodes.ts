import type { SchemaSource } from '../codec.js';
import { isObject, type JsonObject, listOf, parseDocument } from '../plain-json.js';

const BASE = 'https://schema.invalid/';

/** Resolves the references of parsed schemas for the compatibility check. Nothing is fetched. */
export class SchemaNodes {
  readonly #places = new Map<JsonObject, { readonly base: string; readonly byUri: ReadonlyMap<string, unknown> }>();

  /** @returns the root of the schema. */
  add({ text, imports }: SchemaSource): unknown {
    const byUri = new Map<string, unknown>();
    const visit = (node: unknown, outer: string): void => {
      for (const item of listOf(node)) visit(item, outer);
      if (!isObject(node)) return;
      const id = node.$id ?? node.id;
      const uri = typeof id === 'string' ? resolve(id, outer) : outer;
      const [base] = uri.split('#');
      if (!byUri.has(uri)) byUri.set(uri, node);
      if (typeof node.$anchor === 'string') byUri.set(`${base}#${node.$anchor}`, node);
      this.#places.set(node, { base, byUri });
      for (const inner of Object.values(node)) visit(inner, base);
    };
    const root = parseDocument(text);
    visit(root, BASE);
    const rootBase = (isObject(root) && this.#places.get(root)?.base) || BASE;
    for (const imported of imports) {
      const uri = resolve(imported.name, rootBase);
      byUri.set(uri, parseDocument(imported.text));
      visit(byUri.get(uri), uri);
    }
    return root;
  }

  /** @returns what the node's `$ref` names, or undefined. */
  targetOf(node: JsonObject): unknown {
    const place = this.#places.get(node);
    if (place === undefined || typeof node.$ref !== 'string') return undefined;
    const uri = resolve(node.$ref, place.base);
    const [document, pointer = ''] = uri.split('#');
    if (!pointer.startsWith('/')) return place.byUri.get(uri);
    const keys = pointer
      .slice(1)
      .split('/')
      .map((key) => decodeURIComponent(key).replaceAll('~1', '/').replaceAll('~0', '~'));
    return keys.reduce((outer, key) => Object.getOwnPropertyDescriptor(outer ?? {}, key)?.value, place.byUri.get(document));
  }
}

function resolve(reference: string, base: string): string {
  return (URL.canParse(reference, base) ? new URL(reference, base).href : reference).replace(/#$/, '');
}
