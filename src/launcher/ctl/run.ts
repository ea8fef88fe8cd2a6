import type { AnyQuestion } from '../../admin/questions/question.js';
import { BrokerError } from '../../base/errors.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import { dataPathOf } from '../../settings/parse.js';
import { EXIT } from '../command-line.js';
import { RemoteError } from '../control-client.js';
import { errorText } from '../error-text.js';
import type { CheckJournal, SaveBackup } from '../ports.js';
import { isCtlLine, parseCtlLine } from './command-line.js';
import { NodeClient } from './node-client.js';
import { processTerminal, type Terminal } from './terminal.js';

/** One run of robust-ctl. */
export interface CtlRun {
  /** Arguments without the interpreter and the script. */
  readonly args: readonly string[];
  readonly journal: CheckJournal;
  readonly saveBackup: SaveBackup;
  /** Loads the server's questions, so that those without a command of their own get a derived one. */
  readonly questions?: () => readonly AnyQuestion[];
  /** That of this process, unless somebody else reads. */
  readonly terminal?: Terminal;
}

/** Does what the arguments say. Errors are written to standard error. @returns the exit code. */
export async function runCtl({ args, journal, saveBackup, questions, terminal = processTerminal() }: CtlRun): Promise<number> {
  const parsed = parseCtlLine(args, PRODUCT_VERSION, questions);
  if (!isCtlLine(parsed)) {
    await terminal.out(parsed.out);
    terminal.err(parsed.err);
    return parsed.exitCode;
  }
  try {
    const { run, input, form } = parsed;
    return await run({ node: new NodeClient(dataPathOf(input)), input, form, terminal, journal, saveBackup });
  } catch (error) {
    terminal.err(errorText(error));
    const code = error instanceof BrokerError || error instanceof RemoteError ? error.code : '';
    return code === 'RMQ-1009' ? EXIT.unreachable : EXIT.failure;
  }
}
