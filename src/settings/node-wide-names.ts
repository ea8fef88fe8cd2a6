/*
  Some limits apply to the clients of every protocol, but were first named under `mqtt`. Each can also be given by a name outside `mqtt`.
  Reports keep the first names, because scripts read them.
*/

/** The path in the schema, and the other name. A table passes its name on to its keys. */
const NODE_WIDE_NAMES: readonly (readonly [path: string, name: string])[] = [
  ['mqtt.connections_max', 'limits.connections_max'],
  ['mqtt.limits', 'limits'],
  ['mqtt.overload', 'overload'],
];

/** @returns null if the setting has no other name. */
export function nodeWideNameOf(path: string): string | null {
  const found = NODE_WIDE_NAMES.find(([first]) => path === first || path.startsWith(`${first}.`));
  return found === undefined ? null : found[1] + path.slice(found[0].length);
}
