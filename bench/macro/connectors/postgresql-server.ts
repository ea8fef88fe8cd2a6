import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface PostgresqlServer {
  readonly url: string;
  /** Ends the server without a shutdown, and deletes its data. It may be called twice. */
  stop(): void;
}

/** Starts a PostgreSQL with default settings on loopback. @param given the folder of its programs, or else `pg_config` names it. */
export async function startPostgresql(given: string | undefined): Promise<PostgresqlServer> {
  const programs = given ?? execFileSync('pg_config', ['--bindir'], { encoding: 'utf8' }).trim();
  const folder = mkdtempSync(join(tmpdir(), 'robust-bench-'));
  // PostgreSQL refuses to run as root.
  const owner = process.getuid?.() === 0 ? { uid: idOfPostgres('-u'), gid: idOfPostgres('-g') } : null;
  if (owner !== null) chownSync(folder, owner.uid, owner.gid);
  const run = (program: string, ...words: string[]): void =>
    void execFileSync(join(programs, program), ['-D', 'data', ...words], { cwd: folder, stdio: 'pipe', ...owner });
  const port = await freePort();
  run('initdb', '-U', 'bench', '-A', 'trust', '-E', 'UTF8', '--no-sync');
  run('pg_ctl', '-l', 'log', '-o', `-p ${port} -h 127.0.0.1 -k ''`, '--wait', 'start');
  let isRunning = true;
  const stop = (): void => {
    if (!isRunning) return;
    isRunning = false;
    run('pg_ctl', '-m', 'immediate', 'stop');
    rmSync(folder, { recursive: true, force: true });
  };
  process.once('exit', stop);
  return { url: `postgresql://bench@127.0.0.1:${port}/postgres`, stop };
}

function idOfPostgres(flag: string): number {
  return Number(execFileSync('id', [flag, 'postgres'], { encoding: 'utf8' }));
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
