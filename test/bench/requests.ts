import type { CompareRequest } from '../../bench/robust-bench/compare/run-compare.js';
import { createProgram } from '../../bench/robust-bench/program.js';

/** Parses the arguments of `robust-bench compare`, without running anything. */
export async function compareRequestOf(...words: string[]): Promise<CompareRequest> {
  const requests: CompareRequest[] = [];
  const ignore = async (): Promise<void> => {};
  const program = createProgram(ignore, ignore, ignore, ignore, ignore, async (request) => void requests.push(request));
  for (const command of program.commands) command.configureOutput({ writeErr: () => {} });
  await program.parseAsync(['compare', ...words], { from: 'user' });
  return requests[0];
}
