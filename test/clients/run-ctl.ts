import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { runCtl } from '../../src/launcher/ctl/run.js';
import type { Terminal } from '../../src/launcher/ctl/terminal.js';
import { checkLane, lanesOnDisk } from '../../src/runtime/core/data-directory/journal-check.js';
import { saveBackup } from '../../src/runtime/operations/backup/save-backup.js';
import { IS_CTL_REMOTE } from '../harness/broker-process.js';
import { ROOT } from '../source-files.js';

/* robust-ctl in this process: quicker, where only what it says counts. */

/** A broker by itself, or a node of a cluster. */
interface Node {
  readonly dataPath: string;
  /** The checkout that it runs. */
  readonly build?: string;
}

export interface Ended {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** The options that select the broker for a command. */
export async function brokerOptions({ dataPath }: Node, args: readonly string[]): Promise<string[]> {
  return IS_CTL_REMOTE ? await (await import('../harness/remote-ctl.js')).remoteOptions(dataPath, args) : ['--data-path', dataPath];
}

export async function run(broker: Node, ...args: string[]): Promise<Ended> {
  if (broker.build !== undefined && broker.build !== ROOT) return await runOwnCtl(broker.build, [...args, '--data-path', broker.dataPath]);
  let [out, err] = ['', ''];
  const terminal: Terminal = {
    out: async (text) => {
      out += text;
    },
    err: (text) => {
      err += text;
    },
    ...{
      isInteractive: false,
      hasProgress: false,
      signal: new AbortController().signal,
      confirm: async () => false,
      secret: async () => '',
    },
  };
  const line = IS_CTL_REMOTE ? withSettingsAsVariables(args) : { args };
  const code = await runCtl({
    ...line,
    args: [...line.args, ...(await brokerOptions(broker, args))],
    saveBackup,
    journal: { lanesOnDisk, checkLane },
    terminal,
  });
  return { code, out, err: err.replace(/^Acting on https:.*\n/m, '') };
}

/** A broker of another version needs its own robust-ctl. */
function runOwnCtl(build: string, args: readonly string[]): Promise<Ended> {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [join(build, 'bin/robust-ctl'), ...args], (_error, out, err) =>
      resolve({ code: child.exitCode, out, err }),
    );
  });
}

/** --set would select a local broker, so a remote backup takes the settings of its object store from the environment. */
function withSettingsAsVariables(given: readonly string[]): { args: string[]; environment: Record<string, string> } {
  const args = [...given];
  const environment: Record<string, string> = {};
  while (args.includes('--set')) {
    const [, assignment] = args.splice(args.indexOf('--set'), 2);
    const [name, value] = assignment.split(/=(.*)/);
    environment[`ROBUST_MQ_SERVER_${name.toUpperCase().replaceAll('.', '_')}`] = value;
  }
  return { args, environment };
}

/** What it says when all is well. */
export async function said(broker: Node, ...args: string[]): Promise<string> {
  const { code, out, err } = await run(broker, ...args);
  assert.equal(code, 0, `${args.join(' ')}: ${err}`);
  return out;
}

/** The answer of a program, whose form these tests are about. */
export async function read(broker: Node, ...args: string[]): Promise<ReturnType<typeof JSON.parse>> {
  return JSON.parse(await said(broker, ...args, '-o', 'json'));
}
