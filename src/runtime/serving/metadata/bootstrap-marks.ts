import type { Command } from '../../../metadata/catalogue/commands.js';
import { type ResourceKind, TENANT_DEFAULT } from '../../../metadata/catalogue/resources.js';
import type { CatalogueReader } from '../../../metadata/ports.js';

/*
  The catalogue has a mark for each account of [bootstrap] that was dealt with, so that a restart does not bring a deleted account back.
  A mark is a setting of the cluster. Its value is true if the account was created with it, and false if the account existed before.
*/

export type AccountKind = 'user' | 'operator';

const ACCOUNTS_MAX = 10_000;

function keyOf(kind: AccountKind, name: string): { readonly scope: number; readonly key: string } {
  return { scope: 0, key: `bootstrap.${kind}.${name}` };
}

export function isMarked(reader: CatalogueReader, kind: AccountKind, name: string): boolean {
  return reader.get('setting', keyOf(kind, name)) !== null;
}

/** The command must follow the one that creates the account. It is refused if the mark exists. */
export function markCommand(kind: AccountKind, name: string, isCreated: boolean): Command {
  return { kind: 'put-setting', value: { ...keyOf(kind, name), value: String(isCreated) }, expected: 0 };
}

/** Counts the objects that are still as [bootstrap] created them. A node loses nothing by giving them up when it joins a cluster. */
export function countUnchangedAccounts(reader: CatalogueReader, kind: ResourceKind): number {
  if (kind !== 'user' && kind !== 'operator') return 0;
  const accounts =
    kind === 'user' ? reader.list(kind, { tenant: TENANT_DEFAULT, limit: ACCOUNTS_MAX }) : reader.list(kind, { limit: ACCOUNTS_MAX });
  return accounts.filter(({ name, revision }) => {
    const mark = reader.get('setting', keyOf(kind, name));
    return mark?.value === 'true' && revision < mark.revision;
  }).length;
}
