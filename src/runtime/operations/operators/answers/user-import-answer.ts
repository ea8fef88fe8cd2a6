import { USER_IMPORT, type UserImportAsk, type UserImportResult } from '../../../../admin/questions/mqtt-access.js';
import { faultOfUserName } from '../../../../base/access-actions.js';
import { rolesField } from '../../../../base/client-roles.js';
import { BrokerError } from '../../../../base/errors.js';
import { parseStoredPassword, whyUnsupported } from '../../../../base/stored-password.js';
import type { Command } from '../../../../metadata/catalogue/commands.js';
import { reachesOtherTenants } from '../../../../metadata/ports.js';
import { type Answerer, type AskedNode, answerer } from './answerer.js';
import { noteOfNewUser } from './user-answers.js';

type ImportedUser = UserImportAsk['users'][number];

/** Writes all users in one entry of the log. Each succeeds or fails by itself. */
async function importUsers(node: AskedNode, ask: UserImportAsk): Promise<UserImportResult> {
  const { tenant } = ask;
  if (node.catalogue.get('tenant', { name: tenant }) === null) throw new BrokerError('RMQ-1023', `(tenant "${tenant}" does not exist)`);
  const failed: { index: number; error: string }[] = [];
  const writes: { index: number; command: Command }[] = [];
  let skipped = 0;
  for (const [index, user] of ask.users.entries()) {
    const command = commandFor(node, ask, user);
    if (command === null) skipped += 1;
    else if (typeof command === 'string') failed.push({ index, error: command });
    else writes.push({ index, command });
  }
  const note = noteOfNewUser(node, tenant);
  const outcomes = writes.length === 0 ? [] : await node.changeCatalogue(writes.map(({ command }) => command));
  for (const [at, outcome] of outcomes.entries()) if (!outcome.isOk) failed.push({ index: writes[at].index, error: outcome.detail });
  const imported = outcomes.filter(({ isOk }) => isOk).length;
  return { imported, skipped, failed: failed.sort((a, b) => a.index - b.index), note: imported === 0 ? '' : note };
}

/** Returns null if the user is skipped, and a text if it cannot be imported. */
function commandFor({ catalogue }: AskedNode, { tenant, replace, isConfined }: UserImportAsk, user: ImportedUser): Command | string | null {
  const { name, passwordHash } = user;
  const known = catalogue.get('user', { tenant, name });
  if (known !== null && !replace) return null;
  if (isConfined === true && reachesOtherTenants(catalogue, tenant, name))
    return 'the user has tags or permissions that reach other tenants';
  const fault = faultOfUserName(name);
  if (fault !== null) return fault;
  const stored = parseStoredPassword(passwordHash);
  if (stored === null) return whyUnsupported(passwordHash);
  const value = {
    tenant,
    name,
    passwordHash,
    scram: stored.kind === 'scram' ? [passwordHash] : [],
    isSuperuser: user.isSuperuser ?? known?.isSuperuser ?? false,
    comment: known?.comment ?? '',
    ...rolesField(known?.roles),
    ...(known?.oldPassword !== undefined && known.passwordHash === passwordHash ? { oldPassword: known.oldPassword } : {}),
  };
  return { kind: 'put-user', value, expected: known?.revision ?? 0 };
}

export const USER_IMPORT_ANSWER: Answerer = answerer(USER_IMPORT, importUsers);
