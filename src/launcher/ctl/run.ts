import type { AnyQuestion } from '../../admin/questions/question.js';
import { BrokerError } from '../../base/errors.js';
import { PRODUCT_VERSION } from '../../base/version.js';
import { dataPathOf, environmentOfCtl } from '../../settings/parse.js';
import { EXIT } from '../command-line.js';
import { RemoteError } from '../control-client.js';
import { errorText } from '../error-text.js';
import type { CheckJournal, SaveBackup } from '../ports.js';
import { type CtlLine, isCtlLine, parseCtlLine } from './command-line.js';
import { NodeClient } from './node-client.js';
import { type Environment, LOCAL, readContexts } from './remote/contexts.js';
import { selectTarget } from './remote/target.js';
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
  readonly environment?: Environment;
}

/** Does what the arguments say. Errors are written to standard error. @returns the exit code. */
export async function runCtl({
  args,
  journal,
  saveBackup,
  questions,
  terminal = processTerminal(),
  environment = environmentOfCtl(),
}: CtlRun): Promise<number> {
  const contextNames = (): string[] => [LOCAL, ...readContexts(environment).contexts.map(({ name }) => name)];
  try {
    const parsed = parseCtlLine(args, PRODUCT_VERSION, questions, contextNames);
    if (!isCtlLine(parsed)) {
      await terminal.out(parsed.out);
      terminal.err(parsed.err);
      return parsed.exitCode;
    }
    const { run, input, form } = parsed;
    const node = await clientOf(parsed, environment, terminal);
    return await run({ node, input, environment, form, terminal: namingBroker(terminal, node), journal, saveBackup });
  } catch (error) {
    terminal.err(errorText(error));
    const code = error instanceof BrokerError || error instanceof RemoteError ? error.code : '';
    return code === 'RMQ-1009' || code === 'RMQ-1055' ? EXIT.unreachable : EXIT.failure;
  }
}

async function clientOf({ target, input }: CtlLine, environment: Environment, terminal: Terminal): Promise<NodeClient> {
  if (target === null) return new NodeClient('');
  const remote = selectTarget(target, environment);
  if (remote === null) return new NodeClient(dataPathOf(input));
  const { RemoteBroker } = await import('./remote/remote-broker.js');
  return new NodeClient(new RemoteBroker(remote, terminal));
}

/** A user who is asked to confirm, or has time to cancel, must know which broker is meant. */
function namingBroker(terminal: Terminal, { remote }: NodeClient): Terminal {
  return remote === null ? terminal : { ...terminal, nameBroker: () => remote.announce() };
}
