import type { Connection as Client, RowDataPacket } from 'mysql2/promise';
import type { MysqlSettings } from '../../settings/auth-source-schema.js';
import type { ConnectFacts } from '../ports.js';
import { Connections } from './connections.js';
import { openMysql } from './mysql-connection.js';
import { SourceFault } from './source.js';
import { SqlAccounts } from './sql-accounts.js';
import type { Template } from './templates.js';
import { TlsOfSource } from './tls-options.js';

/**
 * Classes of SQLSTATE that are about the server or what the settings ask of it: connections, rights, syntax. All others are about the values of one client:
 * an emoji that cannot be compared with latin1, a row that is locked, a procedure that signals an error.
 */
const ABOUT_SERVER = /^(08|28|3D|42)/;

/** MySQL's usual collations find `alice` for `ALICE`, who would be another user to bans and access rules. An index still applies. */
const EXACT_NAME = 'CAST(? AS BINARY)';

/** Accounts and rules in tables of MySQL or MariaDB, by prepared statements. @throws RangeError, BrokerError RMQ-1001. */
export function mysqlAccounts(settings: MysqlSettings): SqlAccounts<Client> {
  const tls = settings.tls.enabled ? new TlsOfSource(settings.tls) : null;
  const connections = new Connections(settings.timeout, () => openMysql(settings, tls?.now ?? null));
  return new SqlAccounts(settings, { connections, rowsOf, closed: () => Promise.resolve() });
}

async function rowsOf(client: Client, template: Template, facts: ConnectFacts): Promise<RowDataPacket[]> {
  const { texts, places } = template;
  const statement = texts[0] + places.map((place, at) => (place === 'username' ? EXACT_NAME : '?') + texts[at + 1]).join('');
  try {
    const [rows] = await client.execute<RowDataPacket[]>(statement, template.valuesOf(facts));
    return rows;
  } catch (cause) {
    const state = cause instanceof Error && 'sqlState' in cause ? String(cause.sqlState) : '';
    if (cause instanceof Error && state !== '' && !ABOUT_SERVER.test(state)) throw new SourceFault(cause.message, { cause });
    throw cause;
  }
}
