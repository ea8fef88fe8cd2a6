import assert from 'node:assert/strict';
import { chownSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Unavailable } from '../../../src/connectors/ports.js';
import { POSTGRESQL_SINK } from '../../../src/connectors/postgresql/postgresql-sink.js';
import { directoryFor, ownerOf } from '../../auth/sources/real-server.js';
import { skipFileIf, withoutOpenssl } from '../../harness/requirements.js';
import { TestAuthority } from '../../runtime/test-authority.js';
import { DrivenWriter } from '../databases/driven-writer.js';
import { POSTGRESQL_RIG, startPostgresql } from '../suite/rigs/postgresql.js';
import { PASSWORD } from '../suite/stored-reading.js';

skipFileIf(withoutOpenssl());

/** The user `sink` can log in only over TLS, and `holder` only with a certificate. */
const ACCESS = `host all admin 127.0.0.1/32 trust
hostssl all holder 127.0.0.1/32 cert
hostssl all sink 127.0.0.1/32 scram-sha-256
`;

/** Each row records the connection that wrote it. */
const TABLE = `CREATE USER holder IN ROLE sink;
  CREATE FUNCTION tls() RETURNS text LANGUAGE sql AS 'SELECT version FROM pg_stat_ssl WHERE pid = pg_backend_pid()';
  CREATE TABLE seen (seq int, tls text DEFAULT tls(), login text DEFAULT current_user)`;

test('connections to real PostgreSQL servers', { skip: POSTGRESQL_RIG.missing() ?? false }, async (context) => {
  const authority = new TestAuthority('of databases');
  authority.issue('server', '/CN=localhost', 'DNS:localhost');
  authority.issue('holder', '/CN=holder', 'DNS:holder');
  const pem = (name: string): string => String(authority.read(name));
  const owner = ownerOf('postgres');
  const folder = directoryFor(context, owner);
  const files = { hba_file: ACCESS, ssl_cert_file: pem('server.pem'), ssl_key_file: pem('server.key'), ssl_ca_file: pem('ca.pem') };
  const settings = Object.entries(files).map(([name, text]) => {
    const path = join(folder, name);
    writeFileSync(path, text, { mode: 0o600 });
    if (owner !== undefined) chownSync(path, owner.uid, owner.gid);
    return `${name}=${path}`;
  });
  const secure = await startPostgresql(['ssl=on', ...settings]);
  context.after(() => secure.close());
  const plain = await startPostgresql();
  context.after(() => plain.close());
  for (const rig of [secure, plain]) await rig.sql(TABLE);
  const open = (url: string, options = {}, ports = [secure.port, plain.port]): Promise<DrivenWriter> =>
    DrivenWriter.open(context, POSTGRESQL_SINK, { url, options: { table: 'seen' }, secrets: {} }, options, ports);
  const urlOf = (query: string, ports = [secure.port]): string =>
    `postgresql://sink@${ports.map((port) => `localhost:${port}`)}?dbname=postgres&password=${PASSWORD}&connect_timeout=20&${query}`;

  await context.test('rows travel over TLS, with a password or a client certificate', async () => {
    const tls_ca = pem('ca.pem');
    await (await open(urlOf('keepalives_idle=30&keepalives_count=3&gssencmode=disable'))).write({ seq: 1 });
    await (await open(urlOf('channel_binding=require&ssl_max_protocol_version=TLSv1.2'), { tls_ca })).write({ seq: 2 });
    await (await open(urlOf('user=holder'), { tls_ca, tls_cert: pem('holder.pem'), tls_key: pem('holder.key') })).write({ seq: 3 });
    assert.deepEqual(await secure.sql('SELECT tls, login FROM seen ORDER BY seq'), [
      { tls: 'TLSv1.3', login: 'sink' },
      { tls: 'TLSv1.2', login: 'sink' },
      { tls: 'TLSv1.3', login: 'holder' },
    ]);
    await assert.rejects(open(urlOf('user=holder'), { tls_ca }), /client certificate/);
    await assert.rejects(open(urlOf('sslmode=disable')), /no encryption/);
    await assert.rejects(open(urlOf('sslmode=require', [plain.port])), /does not support SSL/);
  });

  await context.test('a parameter that the sink cannot honour is named', async () => {
    for (const query of ['gssencmode=require', 'target_session_attrs=standby', 'keepalives=often', 'passfile=x', 'sslnegotiation=direct'])
      await assert.rejects(open(urlOf(query)), new RegExp(query.split('=')[0]));
  });

  await context.test('of several hosts the sink takes the first that is allowed, alive and writable', async () => {
    const url = urlOf('', [plain.port, secure.port]);
    await (await open(url)).write({ seq: 4 });
    await plain.sql('ALTER USER sink SET default_transaction_read_only = on');
    await (await open(url)).write({ seq: 5 });
    await assert.rejects(open(url, {}, [plain.port]), /read-only; localhost:\d+: localhost is not allowed/);
    await assert.rejects(open(urlOf('target_session_attrs=read-write', [plain.port])), Unavailable);
    assert.deepEqual(await plain.sql('SELECT seq FROM seen'), [{ seq: 4 }]);
    await plain.close();
    await (await open(url)).write({ seq: 6 });
    assert.deepEqual(await secure.sql('SELECT seq FROM seen WHERE seq > 3 ORDER BY seq'), [{ seq: 5 }, { seq: 6 }]);
  });
});
