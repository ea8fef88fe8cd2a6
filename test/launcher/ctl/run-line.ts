import type { Environment } from '../../../src/launcher/ctl/remote/contexts.js';
import { runCtl } from '../../../src/launcher/ctl/run.js';
import type { Terminal } from '../../../src/launcher/ctl/terminal.js';
import { checkLane, lanesOnDisk } from '../../../src/runtime/core/data-directory/journal-check.js';
import { saveBackup } from '../../../src/runtime/operations/backup/save-backup.js';
import { QUESTIONS } from '../../../src/runtime/operations/operators/answers/all-answers.js';
import type { Ended } from '../../clients/run-ctl.js';

/** Runs robust-ctl in this process, with only the given environment. A confirmation is shown on standard error, and answered with no. */
export async function runLine(environment: Environment, line: string | readonly string[], given: Partial<Terminal> = {}): Promise<Ended> {
  let [out, err] = ['', ''];
  const terminal: Terminal = {
    out: async (text) => {
      out += text;
    },
    err: (text) => {
      err += text;
    },
    confirm: async (question) => {
      err += `${question}\n`;
      return false;
    },
    secret: async () => '',
    isInteractive: false,
    hasProgress: false,
    signal: new AbortController().signal,
    ...given,
  };
  const args = typeof line === 'string' ? line.split(' ') : line;
  const code = await runCtl({ args, environment, terminal, saveBackup, journal: { lanesOnDisk, checkLane }, questions: () => QUESTIONS });
  return { code, out, err };
}
