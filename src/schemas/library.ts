import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { jsonOf, parseJson } from '../base/exact-json.js';
import { isFields } from '../base/values.js';
import type { compileSchema } from './formats/all-formats.js';
import type { CompiledSchema, SchemaSource } from './formats/codec.js';

/** The bundle with the libraries of all formats. */
export function libraryPath(): string {
  return fileURLToPath(new URL('../../workers/schemas.js', import.meta.url));
}

/** The first call on a thread loads the libraries. @throws if the schema is invalid or too large. */
export function compile(source: SchemaSource): CompiledSchema {
  const library: { readonly compile: typeof compileSchema } = createRequire(import.meta.url)(libraryPath());
  return library.compile(source, { parseJson, jsonOf, isFields });
}
