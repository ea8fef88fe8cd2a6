const PREFIX = '$share/';

/** `$share/<group>/<filter>` (MQTT 5.0 §4.8.2), whose group and filter the protocol checked. */
export function isShared(filter: string): boolean {
  return filter.startsWith(PREFIX);
}

/** `<group>/<filter>` apart. */
export function partsOfShared(shared: string): { readonly group: string; readonly filter: string } {
  const slash = shared.indexOf('/', PREFIX.length);
  return { group: shared.slice(PREFIX.length, slash), filter: shared.slice(slash + 1) };
}
