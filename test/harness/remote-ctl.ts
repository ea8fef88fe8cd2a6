import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { TOKEN_ADD } from '../../src/admin/questions/operators.js';
import { askControl } from '../../src/launcher/control-client.js';
import { NodeClient } from '../../src/launcher/ctl/node-client.js';
import { STATUS_REPORT } from '../../src/launcher/status-page.js';
import { authorityPathOf, developmentPair } from '../../src/runtime/core/tls/development-authority.js';

/* Lets robust-ctl reach the broker of a test over HTTPS, with a private CA and an API token. With CTL_REMOTE=1, all tests do so. */

/** The only commands that stay on the data directory. docs/cli.md lists them too. */
export const LOCAL_COMMANDS: readonly string[] = ['journal verify', 'journal repair', 'audit verify', 'demo'];

const folder = mkdtempSync(join(tmpdir(), 'robustmq-remote-'));
process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
const pair = await developmentPair(folder, Date.now());
export const CA_FILE: string = authorityPathOf(folder);

/** By data directory. A stopped broker keeps its last options, so that a command finds its port closed. */
const known = new Map<string, { readonly pid: number; readonly options: Promise<string[]> }>();

/** @returns the path of a new private file. */
export function fileWith(content: string | Uint8Array): string {
  const path = join(folder, randomUUID());
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

export function certificateSettings(table: string): string[] {
  return [`${table}.enabled=true`, `${table}.cert=${fileWith(pair.cert)}`, `${table}.key=${fileWith(pair.key)}`];
}

export const WITH_HTTPS: readonly string[] = ['http.enabled=true', 'http.port=0', ...certificateSettings('http.tls')];

/** The options that select a broker for this command. */
export async function remoteOptions(dataPath: string, args: readonly string[]): Promise<string[]> {
  if (LOCAL_COMMANDS.some((command) => args.join(' ').startsWith(command))) return ['--data-path', dataPath];
  const status = STATUS_REPORT.safeParse((await askControl(dataPath, { verb: 'status' }, 60_000))?.body).data;
  if (status !== undefined && known.get(dataPath)?.pid !== status.pid) {
    const hasTls = status.settings['http.tls.enabled'].value === true;
    known.set(dataPath, { pid: status.pid, options: newOptions(dataPath, Number(status.httpAddress.split(':').at(-1)), hasTls) });
  }
  return await (known.get(dataPath)?.options ?? assert.fail(`no broker has run on ${dataPath}`));
}

async function newOptions(dataPath: string, port: number, hasTls: boolean): Promise<string[]> {
  const ask = { name: `remote-${randomUUID().slice(0, 8)}`, role: 'admin', tenant: null, endsAtMs: 0, comment: '' } as const;
  const { token } = await new NodeClient(dataPath).put(TOKEN_ADD, ask);
  return [
    '--server',
    `https://127.0.0.1:${hasTls ? port : await tlsProxy(port)}`,
    '--ca-file',
    CA_FILE,
    '--api-token-file',
    fileWith(token),
  ];
}

/** Terminates TLS for a broker whose test needs plain HTTP for its own requests. @returns its port. */
async function tlsProxy(port: number): Promise<number> {
  const server = createServer(pair, (outer) => {
    const inner = connect(port, '127.0.0.1').unref();
    outer.on('error', () => inner.destroy());
    inner.on('error', () => outer.destroy());
    outer.unref().pipe(inner).pipe(outer);
  });
  await once(server.unref().listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
