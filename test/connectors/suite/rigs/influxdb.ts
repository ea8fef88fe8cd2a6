import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Fields, Value } from '../../../../src/base/values.js';
import { programPath } from '../../../auth/sources/real-server.js';
import { freePort } from '../../../harness/free-port.js';
import { askServer } from '../../http/receiver.js';
import type { RigType, SinkRig } from '../rig.js';
import { ServerProcess, serverFolder } from '../server-process.js';
import { PASSWORD, parseAnswer, readingOf } from '../stored-reading.js';

/* InfluxDB 1: the program that INFLUXD names, or influxd in the path. Its OpenTSDB listener stands in for that server. */

export interface InfluxRig extends SinkRig {
  readonly port: number;
  readonly openTsdbPort: number;
  /** Times are nanoseconds. */
  query(database: string, statement: string): Promise<Fields[]>;
}

type Results = { results: { error?: string; series?: { columns: string[]; values?: Value[][] }[] }[] };

const program = (): string => process.env.INFLUXD ?? programPath('influxd');
const missing = (): string | null => (program() === '' ? 'influxd is not installed, and INFLUXD is not set' : null);

export async function startInflux(): Promise<InfluxRig> {
  const folder = serverFolder();
  const [port, openTsdbPort, backupPort] = [await freePort(), await freePort(), await freePort()];
  const config = `reporting-enabled = false
bind-address = "127.0.0.1:${backupPort}"
[meta]
dir = "${folder}/meta"
[data]
dir = "${folder}/data"
wal-dir = "${folder}/wal"
max-values-per-tag = 0
[monitor]
store-enabled = false
[http]
bind-address = "127.0.0.1:${port}"
auth-enabled = true
[[opentsdb]]
enabled = true
bind-address = "127.0.0.1:${openTsdbPort}"
`;
  writeFileSync(join(folder, 'config'), config);
  const query: InfluxRig['query'] = async (db, q) => {
    const text = await askServer(port, 'POST', `/query?${new URLSearchParams({ db, q, u: 'admin', p: 'admin', epoch: 'ns' })}`);
    return (parseAnswer(text) as Results).results.flatMap(({ error, series = [] }) => {
      assert.equal(error, undefined);
      return series.flatMap(({ columns, values = [] }) =>
        values.map((row) => Object.fromEntries(columns.map((name, at) => [name, row[at]]))),
      );
    });
  };
  const server = new ServerProcess(program(), ['-config', join(folder, 'config')], () => askServer(port, 'GET', '/ping'));
  await server.start();
  await query('', `CREATE USER admin WITH PASSWORD 'admin' WITH ALL PRIVILEGES`);
  await query('', `CREATE USER sink WITH PASSWORD '${PASSWORD}'; CREATE DATABASE opentsdb`);
  // With the record's time and no tags, thousands of rows share a series and a millisecond.
  const options = { table: 'readings', tags: '', integers: 'seq,big' };
  return {
    port,
    openTsdbPort,
    query,
    target: (table, at) => ({ url: `influxdb://sink@127.0.0.1:${at}/${table}`, options, secrets: { password: PASSWORD } }),
    createTable: async (table) => void (await query('', `CREATE DATABASE "${table}"; GRANT WRITE ON "${table}" TO sink`)),
    dropTable: async (table) => void (await query('', `DROP DATABASE "${table}"`)),
    read: async (table) => (await query(table, 'SELECT * FROM readings')).map(readingOf),
    setPasswordValid: async (isValid) => void (await query('', `SET PASSWORD FOR sink = '${isValid ? PASSWORD : 'another'}'`)),
    kill: () => server.kill(),
    restart: () => server.start(),
    async close() {
      await server.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

/** Texts can only be tags. So is `big`, because this listener stores every value as a float. */
async function startOpenTsdb(): Promise<SinkRig> {
  const { openTsdbPort, query, kill, restart, close } = await startInflux();
  const options = { tags: 'src,note,big', fields: 'val', time_field: 'ts', tag_characters: 'escape' };
  const textOf = (tag: Value): string => decodeURIComponent(String(tag ?? '').replaceAll('_', '%'));
  // This listener stores the milliseconds of a time as microseconds.
  const msOf = (nanos: bigint): bigint => nanos / 1_000_000n + (nanos % 1_000_000n) / 1000n;
  const readingOfPoint = ({ time, src, note, big, value }: Fields) =>
    readingOf({ seq: msOf(BigInt(String(time))) - 1_700_000_000_000n, src: textOf(src), note: textOf(note), big, val: value });
  return {
    port: openTsdbPort,
    target: (table, port) => ({ url: `opentsdb://127.0.0.1:${port}`, options: { table, ...options }, secrets: {} }),
    createTable: () => Promise.resolve(),
    read: async (table) => (await query('opentsdb', `SELECT * FROM "${table}.val"`)).map(readingOfPoint),
    kill,
    restart,
    close,
  };
}

export const LINE_PROTOCOL_RIG: RigType = {
  name: 'line-protocol',
  promise: 'once',
  refusedFields: { big: 1.5 },
  missing,
  start: startInflux,
};

export const OPENTSDB_RIG: RigType = {
  name: 'opentsdb',
  promise: 'once',
  refusedFields: { val: 'warm' },
  cannotHold: ({ src, note }) => encodeURIComponent(src + note).length > 32_767,
  missing,
  start: startOpenTsdb,
};
