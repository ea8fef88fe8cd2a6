import { Option } from 'commander';
import {
  STATE_COMPARE_SECRETS,
  STATE_PERMISSION,
  STATE_READ,
  STATE_REHEARSE,
  STATE_RULES,
  STATE_TOPIC_CONFIGS,
  STATE_USER_TAGS,
  STATE_USERS,
} from '../../../admin/questions/state.js';
import { type Verb, type VerbGroup, verb, type YesFlag, yes } from '../verb.js';

/* The commands load their code and the YAML library on demand, so that help and completion start without them. */

interface PruneFlag {
  readonly prune?: boolean;
}

const EXPORT: Verb = verb<{ readonly tenant?: string }>({
  verb: 'export',
  summary: 'Print tenants, users, rules, streams, queues, schemas and connectors as YAML',
  description:
    'Print tenants, users, rules, streams, queues, schemas and connectors as sorted YAML without defaults. Secrets appear as references ' +
    'to environment variables',
  args: [],
  options: [new Option('--tenant <name>', 'only this tenant; applying the file then leaves the others alone')],
  examples: ['state export', 'state export --tenant default', 'state export -o json'],
  covers: [STATE_READ],
  run: async (call, _args, { tenant }) => (await import('./run-state.js')).exportState(call, tenant),
});

const DIFF: Verb = verb<PruneFlag>({
  verb: 'diff',
  summary: 'Check a state file, and show what applying it would change',
  description:
    'Check a state file, and show what applying it would change. The file - is standard input. The exit code is 0 without changes, ' +
    '4 with changes, and 1 if the file is invalid',
  args: ['<file>'],
  options: [new Option('--prune', 'also show what the file lacks, as deletions')],
  examples: ['state diff state.yaml', 'state diff state.yaml --prune', 'state diff state.yaml -o json'],
  covers: [STATE_REHEARSE, STATE_COMPARE_SECRETS],
  run: async (call, [path], { prune = false }) => (await import('./run-state.js')).diffState(call, path, prune),
});

const APPLY: Verb = verb<PruneFlag & YesFlag>({
  verb: 'apply',
  summary: 'Make the broker match a state file',
  description:
    'Make the broker match a state file. The whole file is checked before the first change. Deletions, and changes that can lose data, ' +
    'lock clients out or lift a limit, need a confirmation. The file - is standard input',
  args: ['<file>'],
  options: [new Option('--prune', 'also delete what the file lacks, with its messages'), yes()],
  examples: ['state apply state.yaml', 'state apply state.yaml --prune', 'state apply state.yaml --yes -o json'],
  covers: [STATE_RULES, STATE_USERS, STATE_PERMISSION, STATE_USER_TAGS, STATE_TOPIC_CONFIGS],
  run: async (call, [path], flags) => (await import('./run-state.js')).applyState(call, path, flags.prune === true, flags.yes === true),
});

export const STATE: VerbGroup = {
  topic: 'state',
  summary: 'Keep users, rules, streams, queues, schemas and connectors in a file',
  verbs: [EXPORT, DIFF, APPLY],
};
