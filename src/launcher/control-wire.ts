import { join } from 'node:path';
import * as z from 'zod';
import type { NodeQuestion } from '../admin/questions/question.js';
import { BrokerError } from '../base/errors.js';

/*
  The control channel: a socket in the data directory that only the owner of the directory may open. One request, one answer, each
  one line of JSON; then the client closes. A `stop` is answered when it has begun. What is long comes in pages: a request each, that says
  where to go on. Only the answer to `backup` has more: the bytes of the backup follow its line. With `hasOrder`, the server first
  answers with an empty line, and the client then sends a second line, which may be long.

    {"verb":"status"}                                            ->   {"ok":true,"body":{...}}
    {"verb":"reload"}                                            ->   {"ok":false,"code":"RMQ-1002","error":"RMQ-1002 settings are ..."}
    {"verb":"compare","other":{"config":"/etc/b.toml","set":[]}}  ->   {"ok":true,"body":{"changes":[...]}}
    {"verb":"ask","question":"stream-list","ask":{"limit":2}}    ->   {"ok":true,"body":{"items":[...],"silent":[]}}

  `ask` calls an operation of the registry. The other requests are the launcher's own. An upgrade sends `status`, `arguments` and `stop` to the
  server of the previous release, so their formats must stay readable in both directions.
*/

export const REQUEST_BYTES_MAX = 1_048_576;
/** A page is about 500 kB, but holds one record at least: as base64 that of the longest MQTT packet has 342 MiB. */
export const ANSWER_BYTES_MAX: number = 384 * 2 ** 20;

/** The kernel's limit for the path of a socket, with its final zero. */
const SOCKET_PATH_BYTES_MAX = 107;

export type ControlRequest =
  | { readonly verb: 'status' | 'arguments' | 'stop' }
  | { readonly verb: 'backup'; readonly hasOrder?: true | undefined }
  | ReloadRequest
  | NodeQuestion;

/** Settings beside those that the server was started with. */
export interface OtherSettings {
  /** Settings file instead of its own, absolute; null: its own. */
  readonly config: string | null;
  /** Assignments as of `--set`, after its own. */
  readonly set: readonly string[];
}

/** `compare`: what would `reload` do? Without `other` the server reads its own settings again. */
export interface ReloadRequest {
  readonly verb: 'reload' | 'compare';
  readonly other?: OtherSettings | undefined;
}

export const CONTROL_REQUEST: z.ZodType<ControlRequest, unknown> = z.discriminatedUnion('verb', [
  z.strictObject({ verb: z.enum(['status', 'arguments', 'stop']) }),
  z.strictObject({ verb: z.literal('backup'), hasOrder: z.literal(true).optional() }),
  z.strictObject({
    verb: z.enum(['reload', 'compare']),
    other: z.strictObject({ config: z.string().nullable(), set: z.array(z.string()) }).optional(),
  }),
  z.strictObject({ verb: z.literal('ask'), question: z.string(), ask: z.unknown() }),
]);

export const CONTROL_ANSWER: z.ZodType<ControlAnswer> = z.union([
  z.strictObject({ ok: z.literal(true), body: z.unknown() }),
  z.strictObject({ ok: z.literal(false), code: z.string(), error: z.string() }),
]);
export type ControlAnswer =
  | { readonly ok: true; readonly body: unknown }
  /** `code`: empty where the error has none. */
  | { readonly ok: false; readonly code: string; readonly error: string };

export function controlPathOf(dataPath: string): string {
  const path = join(dataPath, 'control.sock');
  if (Buffer.byteLength(path) > SOCKET_PATH_BYTES_MAX) {
    throw new BrokerError('RMQ-1015', `at ${path}: the path is longer than ${SOCKET_PATH_BYTES_MAX} bytes`, {
      cure: 'Use a shorter data_path',
    });
  }
  return path;
}

/** Collects text up to a line feed. */
export class LineBuffer {
  readonly #lengthMax: number;
  readonly #chunks: string[] = [];
  #length = 0;

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  /** @returns the line without its line feed; null if it is not whole yet; throws RMQ-1015 if it is too long. */
  push(chunk: string): string | null {
    const end = chunk.indexOf('\n');
    this.#chunks.push(end === -1 ? chunk : chunk.slice(0, end));
    if (end !== -1) return this.#chunks.join('');
    this.#length += chunk.length;
    if (this.#length > this.#lengthMax) throw new BrokerError('RMQ-1015', '(a line is too long)');
    return null;
  }
}

/** The line as JSON that the schema accepts; null if it is not. */
export function parseLine<T>(line: string, schema: z.ZodType<T>): T | null {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    return null; // Not JSON: as wrong as any other shape.
  }
  return schema.safeParse(value).data ?? null;
}
