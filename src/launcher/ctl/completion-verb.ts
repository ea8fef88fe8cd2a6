import { EXIT } from '../command-line.js';
import { COMPLETION_EXAMPLES, COMPLETION_SCRIPTS, COMPLETION_SUMMARY, SHELLS } from '../completion.js';
import { type Verb, verb } from './verb.js';

export const COMPLETION_VERB: Verb = verb<object>({
  verb: 'completion',
  summary: COMPLETION_SUMMARY,
  args: [`<${SHELLS.join('|')}>`],
  options: [],
  isStandalone: true,
  examples: COMPLETION_EXAMPLES,
  faultOf: ([shell]) => (SHELLS.includes(shell) ? null : `the shell must be one of ${SHELLS.join(', ')}`),
  run: async ({ terminal }, [shell]) => {
    await terminal.out(COMPLETION_SCRIPTS[shell]);
    return EXIT.ok;
  },
});
