import * as z from 'zod';
import type { Command } from './catalogue/commands.js';
import type { StreamWish } from './catalogue/resources.js';
import type { CatalogueReader } from './ports.js';

/*
  The sizes that the built-in streams got from their machine. They count as the defaults of those streams in state files. Otherwise an
  export from a small machine would lower the size limit of a large one. They also tell catch-all-size.ts which limit is a default.

    streams.fitted    { "NAME": { "partitions": 18, "retention_bytes": 7340032 }, ... }
*/

const SETTING = { scope: 0, key: 'streams.fitted' } as const;
const FITTED = z.record(z.string(), z.object({ partitions: z.int(), retention_bytes: z.int() }));

/** One of the first commands of a new cluster. */
export function recordFitted(streams: readonly StreamWish[]): Command {
  const sizes = streams.map(({ name, partitions, settings }) => [name, { partitions, retention_bytes: settings.retention.bytes }]);
  return { kind: 'put-setting', value: { ...SETTING, value: JSON.stringify(Object.fromEntries(sizes)) }, expected: null };
}

/** The sizes by the name of the stream. It is empty for an older data directory. */
export function fittedDefaultsOf(reader: CatalogueReader): ReadonlyMap<string, z.infer<typeof FITTED>[string]> {
  const { data = {} } = FITTED.safeParse(JSON.parse(reader.get('setting', SETTING)?.value ?? '{}')); // gRPC can store any JSON there.
  return new Map(Object.entries(data));
}
