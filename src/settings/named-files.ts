import { isAbsolute, resolve } from 'node:path';
import { formFor, nodeOf, type SchemaNode } from './as-meant.js';
import { settingAt } from './changes.js';
import { LEAF_NODES } from './layers.js';
import type { Settings } from './schema.js';

/** A file that has to be there. */
export interface NamedFile {
  /** `mqtt.tls.cert`, `auth.sources.0.path`. */
  readonly at: string;
  readonly path: string;
}

/** Every file that settings name, also within tables. */
export function namedFilesIn(settings: Settings): NamedFile[] {
  const found: NamedFile[] = [];
  const walk = (node: SchemaNode | null, value: unknown, at: string): void => {
    if (node === null || node.isSecretFile === true) return; // Secrets were read with the settings.
    if (typeof value === 'string' && value !== '' && node.place === 'file') found.push({ at, path: value });
    else if (Array.isArray(value)) for (const [index, item] of value.entries()) walk(nodeOf(node.items), item, `${at}.${index}`);
    else if (typeof value === 'object' && value !== null) {
      const { properties = {} } = formFor(node, value);
      for (const [key, child] of Object.entries(properties)) walk(nodeOf(child), Reflect.get(value, key), `${at}.${key}`);
    }
  };
  for (const [path, node] of LEAF_NODES) walk(node, settingAt(settings, path), path);
  return found;
}

/** `mqtt.tls.cert=own.pem` for a process that stands elsewhere. */
export function assignmentForOthers(assignment: string, workingDirectory: string): string {
  const equals = assignment.indexOf('=');
  const path = assignment.slice(0, equals).trim();
  const value = assignment.slice(equals + 1).trim();
  const namesPlace =
    equals > 0 && LEAF_NODES.get(path)?.place !== undefined && value !== '' && !isAbsolute(value) && !value.startsWith('~');
  return namesPlace ? `${path}=${resolve(workingDirectory, value)}` : assignment;
}
