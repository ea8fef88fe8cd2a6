import { saslprep } from '@mongodb-js/saslprep';
import { counted } from '../../columns.js';
import type { ImportPlan } from '../plan.js';
import { enabledAt, type Hocon, textAt } from './hocon.js';
import type { Row } from './mnesia-backup.js';
import { fieldsOf, type Term, textOfTerm } from './terms.js';

/** The user group of the authenticators that serve all MQTT listeners. Gateways and single listeners have other groups. */
const GLOBAL_GROUP = 'mqtt:global';
const WHERE = 'authentication';

/** The tables do not say how their hashes were made. That is a setting of the authenticator. */
export function planUsers(plan: ImportPlan, config: Hocon, rowsOf: (table: string) => readonly Row[]): void {
  const chain = enabledAt(config, WHERE) ?? [];
  const isBuiltIn = (entry: Hocon): boolean => textAt(entry, 'backend') === 'built_in_database';
  for (const [index, entry] of chain.entries()) {
    const name = textAt(entry, 'backend') ?? textAt(entry, 'mechanism');
    if (!isBuiltIn(entry)) {
      plan.note('lost', WHERE, `the authenticator "${name}" is not imported; see [[auth.sources]]`);
      if (chain.slice(index).some(isBuiltIn))
        plan.note('wider', WHERE, `"${name}" came first, and could refuse users of the built-in database`);
    } else if (textAt(entry, 'precondition')) plan.note('wider', WHERE, 'the precondition of the built-in database is not checked');
    if (isBuiltIn(entry) && textAt(entry, 'user_id_type') === 'clientid')
      plan.note(
        'wider',
        WHERE,
        'passwords belonged to client identifiers: a client must now send its own as the user name, and can use any identifier',
      );
  }
  if (chain.length === 0) plan.note('differs', WHERE, 'no authenticator was found; here, rules for a user apply only after a login');
  else
    plan.note('differs', WHERE, 'EMQX refused anonymous clients, but no settings are imported: make sure that auth.anonymous is not true');
  const tables = { emqx_authn_mnesia: 'password_based', emqx_authn_scram_mnesia: 'scram', emqx_enhanced_authn_scram_mnesia: 'scram' };
  for (const [table, mechanism] of Object.entries(tables)) {
    const authenticator = chain.find((entry) => isBuiltIn(entry) && textAt(entry, 'mechanism') === mechanism);
    for (const [group, rows] of Map.groupBy(rowsOf(table), ([key]) => textOfTerm(fieldsOf(key)[0]))) {
      const users = counted(rows.length, 'user');
      if (group !== GLOBAL_GROUP) plan.note('lost', table, `${users} of the listener or gateway "${group}"`);
      else if (authenticator === undefined)
        plan.note('lost', table, `${users} without an enabled authenticator; if emqx.conf has it, pass --etc`);
      else for (const row of rows) planUser(plan, table, authenticator, row);
    }
  }
}

/** A row is {Group, Name}, then hash and salt (for SCRAM: stored key, server key and salt), then the superuser flag. */
function planUser(plan: ImportPlan, table: string, authenticator: Hocon, [key, ...fields]: Row): void {
  const name = textOfTerm(fieldsOf(key)[1]) ?? '';
  const isScram = textAt(authenticator, 'mechanism') === 'scram';
  const isSuperuser = fields[isScram ? 3 : 2] === 'true';
  const secrets = fields.map(bytesOf);
  if (fields.length < (isScram ? 4 : 3)) plan.note('lost', table, `user "${name}": the row has too few fields`);
  else if (plan.users.has(name)) plan.note('lost', table, `the SCRAM keys of user "${name}", which also has a password`);
  else if (isScram) plan.addUser(table, { name, isSuperuser, password: null, passwordHash: scramText(authenticator, secrets) });
  else if (textAt(authenticator, 'password_hash_algorithm.name') !== 'plain')
    plan.addUser(table, { name, isSuperuser, password: null, passwordHash: hashText(authenticator, secrets) });
  else {
    const [prefix, suffix] = saltsOf(authenticator, secrets[1]);
    const password = secrets[0].subarray(prefix.length, secrets[0].length - suffix.length).toString();
    const isIntact = Buffer.concat([prefix, Buffer.from(password), suffix]).equals(secrets[0]);
    if (isIntact && isStorable(password)) plan.addUser(table, { name, isSuperuser, password, passwordHash: null });
    else plan.note('lost', table, `user "${name}": the password is empty or too long, lacks its salt, or has characters that SASL forbids`);
  }
}

function isStorable(password: string): boolean {
  try {
    return password.length <= 4096 && saslprep(password) !== '';
  } catch {
    return false; // The broker could not compute the SCRAM keys of this password.
  }
}

function bytesOf(term: Term | undefined): Buffer {
  return Buffer.isBuffer(term) ? term : Buffer.alloc(0);
}

function saltsOf(authenticator: Hocon, salt: Buffer): [prefix: Buffer, suffix: Buffer] {
  const position = textAt(authenticator, 'password_hash_algorithm.salt_position') ?? 'prefix';
  const none = Buffer.alloc(0);
  return [position === 'prefix' ? salt : none, position === 'suffix' ? salt : none];
}

/** Returns the hash in a notation of base/stored-password.ts. EMQX stores digests in hexadecimal, and uses the salt as it is stored. */
function hashText(authenticator: Hocon, [stored, salt]: readonly Buffer[]): string {
  const option = (key: string): string | undefined => textAt(authenticator, `password_hash_algorithm.${key}`)?.replace(/^sha$/, 'sha1');
  const algorithm = option('name') ?? 'sha256';
  if (algorithm === 'bcrypt') return stored.toString();
  const hash = /^(?:[\da-f]{2})+$/i.test(stored.toString()) ? Buffer.from(stored.toString(), 'hex').toString('base64') : '';
  if (algorithm === 'pbkdf2') return [`$pbkdf2-${option('mac_fun')}`, option('iterations'), salt.toString('base64'), hash].join('$');
  return [`$salted-${algorithm}`, ...saltsOf(authenticator, salt).map((part) => part.toString('base64')), hash].join('$');
}

function scramText(authenticator: Hocon, secrets: readonly Buffer[]): string {
  const [storedKey, serverKey, salt] = secrets.map((part) => part.toString('base64'));
  const bits = textAt(authenticator, 'algorithm') === 'sha512' ? 512 : 256;
  return `SCRAM-SHA-${bits}$${textAt(authenticator, 'iteration_count') ?? 4096}:${salt}$${storedKey}:${serverKey}`;
}
