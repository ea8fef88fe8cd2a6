import { createHash, pbkdf2Sync } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import type { Finding, Outcome } from '../../../../src/launcher/ctl/import/plan.js';
import { brokerFolder } from '../../../harness/broker-process.js';
import { ROOT } from '../../../source-files.js';

export type Files = Readonly<Record<string, string | Buffer>>;

/** Written by Erlang's own Mnesia and tar: see make-export.escript beside it. */
export const EMQX_EXPORT: string = join(ROOT, 'test/launcher/ctl/import/emqx-export/emqx-export.tar.gz');

/** Creates a folder that is removed when the test ends. */
export function folderWith(context: TestContext, files: Files): string {
  const folder = brokerFolder(context, 'import', tmpdir());
  writeFiles(folder, files);
  return folder;
}

export function writeFiles(folder: string, files: Files): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
}

export function lines(...texts: readonly string[]): string {
  return `${texts.join('\n')}\n`;
}

/** Alternates between the hashes of Mosquitto 2 and Mosquitto 1. */
export function passwordFile(users: Readonly<Record<string, string>>): string {
  const salt = Buffer.from('twelve bytes');
  const entries = Object.entries(users).map(([name, password], index) => {
    const isNew = index % 2 === 0;
    const hash = isNew ? pbkdf2Sync(password, salt, 101, 64, 'sha512') : createHash('sha512').update(password).update(salt).digest();
    return [`${name}:`, isNew ? '7$101' : '6', salt.toString('base64'), hash.toString('base64')].join('$');
  });
  return lines(...entries);
}

export function findingsOf(report: { readonly findings: readonly Finding[] }, outcome: Outcome): string {
  return report.findings.flatMap((finding) => (finding.outcome === outcome ? [`${finding.where}: ${finding.text}`] : [])).join('\n');
}
