import { Option } from 'commander';
import { USER_IMPORT as IMPORT_BATCH, IMPORTED_USERS_MAX, USER_LIST, USER_PUT } from '../../../admin/questions/mqtt-access.js';
import { EXIT } from '../../command-line.js';
import { RemoteError } from '../../control-client.js';
import { counted, json, printable } from '../columns.js';
import { readList } from '../pages.js';
import { fileText } from '../password-file.js';
import { type RunCall, type TenantFlag, tenant, type Verb, verb } from '../verb.js';
import { DIGESTS, type DigestFlags, SALT_POSITIONS, type UserLine, usersIn } from './user-files.js';

interface ImportFlags extends TenantFlag, DigestFlags {
  readonly replace?: boolean;
}

interface ImportReport {
  imported: number;
  /** Users that already existed, and were left unchanged. */
  skipped: number;
  readonly failed: { readonly line: number; readonly name: string; readonly error: string }[];
  /** What the broker said beyond "created user", such as the effect of a tenant's first user. */
  readonly notes: string[];
}

/** Users that are written one by one at the same time, so that they share a commit of the metadata log. */
const IN_FLIGHT_MAX = 16;
/** Characters of names and hashes in one batch, which keeps it well below the size limit of a request. */
const BATCH_LENGTH_MAX = 150_000;
/** Batches that are sent before the first is answered, so that the broker works while it waits for its disk. */
const BATCHES_IN_FLIGHT = 2;
const PROGRESS_USERS = 50_000;

export const USER_IMPORT: Verb = verb<ImportFlags>({
  verb: 'import',
  summary: 'Import users from a Mosquitto, htpasswd or CSV file',
  description:
    'Import users from a file with a line user:hash for each user; - reads standard input. The hashes of mosquitto_passwd, bcrypt (htpasswd -B), ' +
    'Argon2 and PBKDF2 are accepted, so users keep their passwords. Kafka clients can then log in with SASL PLAIN; SCRAM needs `user passwd`. ' +
    'A CSV file has a header with user_id, either password or password_hash, and optionally salt and is_superuser. ' +
    'Invalid lines are reported and skipped, and the command then exits with 1',
  args: ['<file>'],
  options: [
    tenant(),
    new Option('--replace', 'replace the passwords of users that already exist, instead of skipping them'),
    new Option('--hash <algorithm>', 'algorithm of the hexadecimal hashes in a CSV file').choices(DIGESTS),
    new Option('--salt-position <position>', 'whether their salt stands before or after the password').choices(SALT_POSITIONS),
  ],
  examples: ['user import /etc/mosquitto/passwd', 'user import users.htpasswd --tenant acme', 'user import passwd --replace -o json'],
  covers: [IMPORT_BATCH],
  run: importUsers,
});

async function importUsers(call: RunCall, [path]: readonly string[], flags: ImportFlags): Promise<number> {
  const { form, terminal } = call;
  const report: ImportReport = { imported: 0, skipped: 0, failed: [], notes: [] };
  const byName = new Map<string, UserLine>();
  for (const entry of usersIn(fileText(path), flags)) {
    const { line, name, fault } = entry;
    if (fault !== null) {
      report.failed.push({ line, name, error: fault });
      continue;
    }
    // The last line of a name counts, as it does for a password file in auth.sources.
    const earlier = byName.get(name);
    if (earlier !== undefined)
      report.failed.push({ line: earlier.line, name, error: `line ${line} has the same name, and takes its place` });
    byName.set(name, entry);
  }
  const entries = [...byName.values()];
  const single = entries.filter(({ account }) => account.passwordHash === undefined);
  const batches = batchesOf(entries.filter(({ account }) => account.passwordHash !== undefined));
  let done = 0;
  const sendBatches = async (): Promise<void> => {
    for (const batch of batches) {
      if (terminal.signal.aborted) return;
      if (!(await importBatch(call, batch, flags, report))) single.push(...batch);
      done += batch.length;
      if (terminal.isInteractive && done % PROGRESS_USERS < batch.length) terminal.err(`${done} of ${entries.length} users\n`);
    }
  };
  await Promise.all(Array.from({ length: BATCHES_IN_FLIGHT }, sendBatches));
  if (single.length > 0) await importEach(call, single, flags, report);
  report.failed.sort((a, b) => a.line - b.line);
  if (form === 'table')
    for (const { line, name, error } of report.failed)
      terminal.err(`${printable(`line ${line}${name === '' ? '' : ` (${name})`}: ${error}`)}\n`);
  await terminal.out(form === 'json' ? json(report) : reportText(report));
  return report.failed.length > 0 || terminal.signal.aborted ? EXIT.failure : EXIT.ok;
}

function* batchesOf(entries: readonly UserLine[]): Generator<readonly UserLine[], undefined> {
  let batch: UserLine[] = [];
  let length = 0;
  for (const entry of entries) {
    batch.push(entry);
    length += entry.name.length + (entry.account.passwordHash?.length ?? 0);
    if (batch.length < IMPORTED_USERS_MAX && length < BATCH_LENGTH_MAX) continue;
    yield batch;
    batch = [];
    length = 0;
  }
  if (batch.length > 0) yield batch;
}

/** @returns false if the batch was refused as a whole, because one of its lines is malformed. */
async function importBatch({ node }: RunCall, batch: readonly UserLine[], flags: ImportFlags, report: ImportReport): Promise<boolean> {
  const ask = { tenant: flags.tenant, users: batch.map(({ name, account }) => ({ name, ...account })), replace: flags.replace === true };
  try {
    const { imported, skipped, failed, note } = await node.ask({ verb: 'ask', question: IMPORT_BATCH.name, ask }, IMPORT_BATCH.answers);
    report.imported += imported;
    report.skipped += skipped;
    for (const { index, error } of failed) report.failed.push({ line: batch[index].line, name: batch[index].name, error });
    if (note !== '' && !report.notes.includes(note)) report.notes.push(note);
    return true;
  } catch (error) {
    // After RMQ-1029 the batch may have been applied. Any other cause that is not of one line ends `importEach` too.
    if (!(error instanceof RemoteError) || error.code === 'RMQ-1029') throw error;
    return false;
  }
}

/** Sends a request for each user. The broker must hash a plain password, which takes far longer than the request. */
async function importEach(call: RunCall, lines: readonly UserLine[], flags: ImportFlags, report: ImportReport): Promise<void> {
  const byName = new Map(lines.map((entry) => [entry.name, entry]));
  if (flags.replace !== true) {
    const { items } = await readList(call, USER_LIST, { after: '', limit: Number.MAX_SAFE_INTEGER, tenant: flags.tenant, prefix: '' });
    for (const { name } of items) if (byName.delete(name)) report.skipped += 1;
  }
  const entries = [...byName.values()];
  for (let at = 0; at < entries.length && !call.terminal.signal.aborted; at += IN_FLIGHT_MAX)
    await Promise.all(entries.slice(at, at + IN_FLIGHT_MAX).map((entry) => importOne(call, entry, flags, report)));
}

async function importOne({ node }: RunCall, { line, name, account }: UserLine, flags: ImportFlags, report: ImportReport): Promise<void> {
  const ask = { tenant: flags.tenant, name, ...account, when: flags.replace === true ? 'any' : 'create' };
  try {
    const { text } = await node.ask({ verb: 'ask', question: USER_PUT.name, ask }, USER_PUT.answers);
    report.imported += 1;
    const note = text.slice(text.indexOf(`"${name}"`) + name.length + 2).replace(/^\. /, '');
    if (note !== '' && !report.notes.includes(note)) report.notes.push(note);
  } catch (error) {
    // Other errors, such as a missing tenant or leader, would repeat for every line.
    if (!(error instanceof RemoteError) || (error.code !== 'RMQ-1036' && error.code !== 'RMQ-1031')) throw error;
    report.failed.push({ line, name, error: error.message });
  }
}

function reportText({ imported, skipped, failed, notes }: ImportReport): string {
  const parts = [
    `imported ${counted(imported, 'user')}`,
    ...(skipped === 0 ? [] : [`skipped ${counted(skipped, 'existing user')}`]),
    ...(failed.length === 0 ? [] : [`${counted(failed.length, 'line')} failed`]),
  ];
  return `${[parts.join(', '), ...notes].join('. ')}\n`;
}
