import { Option } from 'commander';
import {
  type EvacuationRow,
  NODE_EVACUATE,
  NODE_EVACUATION_CANCEL,
  NODE_EVACUATION_LIST,
  RATE_DEFAULT,
  WILL_DELAY_SECONDS_DEFAULT,
} from '../../admin/questions/evacuation.js';
import { BrokerError } from '../../base/errors.js';
import { EXIT } from '../command-line.js';
import { noWait, showChange } from './cluster-progress.js';
import { columns, numberText, timeText } from './columns.js';
import { ProgressLine } from './progress-line.js';
import { questionVerb } from './question-verb.js';
import { pause } from './terminal.js';
import { type RunCall, type VerbGroup, verb, wholeNumber, wholeSeconds } from './verb.js';

/* The commands of `robust-ctl node` that send the clients of a node away. */

const LOOK_MS = 500;

interface EvacuateFlags {
  readonly rate: number;
  readonly willDelay: number;
  readonly cancel?: boolean;
  readonly wait: boolean;
}

export const EVACUATION_VERBS: VerbGroup['verbs'] = [
  verb<EvacuateFlags>({
    verb: 'evacuate',
    summary: 'Send the clients of a node away gradually, before a planned stop',
    description:
      'Make this node, or the named one, fail its readiness check, refuse new clients and disconnect its clients gradually. ' +
      'That lasts until the node restarts. Repeat the command to change the rate',
    args: ['[node]'],
    options: [
      new Option('--rate <number>', 'connections to close each second').argParser(wholeNumber).default(RATE_DEFAULT),
      new Option(
        '--will-delay <duration>',
        'least time for an MQTT client with a persistent session to return before its will is published',
      )
        .argParser(wholeSeconds)
        .default(WILL_DELAY_SECONDS_DEFAULT, `${WILL_DELAY_SECONDS_DEFAULT}s`),
      new Option('--cancel', 'let the node take clients again').conflicts(['rate', 'willDelay']),
      noWait(),
    ],
    examples: ['node evacuate --rate 200', 'node evacuate node-2 --will-delay 2m --no-wait', 'node evacuate node-2 --cancel'],
    covers: [NODE_EVACUATE, NODE_EVACUATION_CANCEL],
    run: async (call, [node = ''], { rate, willDelay, cancel, wait }) => {
      if (cancel === true) {
        const row = await call.node.put(NODE_EVACUATION_CANCEL, { node });
        return await showChange(call, { ...row, text: `node ${row.node} takes clients` }, null);
      }
      const row = await call.node.put(NODE_EVACUATE, { node, rate, willDelaySeconds: willDelay });
      const text = `node ${row.node} refuses new clients, and closes its connections at ${row.rate} a second`;
      const code = await showChange(call, { ...row, text }, wait ? () => follow(call, row.node) : null);
      return call.terminal.signal.aborted ? EXIT.failure : code;
    },
  }),
  questionVerb('node evacuations', NODE_EVACUATION_LIST, {
    examples: ['node evacuations', 'node evacuations -o json', 'node evacuations --data-path ./data'],
    text: ({ nodes }) => columns(['NODE', 'STATE', '>CONNECTIONS', '>AT START', '>RATE', 'SINCE'], nodes.map(cellsOf)),
  }),
];

function cellsOf({ node, state, connections, connectionsAtStart, rate, startedAtMs }: EvacuationRow): string[] {
  const numbers = [connections, connectionsAtStart, rate].map((number) => (number === null ? '-' : numberText(number)));
  return [node, state, ...numbers, startedAtMs === null ? '-' : timeText(startedAtMs)];
}

/** A script stops the node next, so an evacuation that ends in another way is a failure. */
async function follow({ node, terminal }: RunCall, name: string): Promise<string> {
  const line = new ProgressLine(terminal);
  try {
    while (!terminal.signal.aborted) {
      const row = (await node.put(NODE_EVACUATION_LIST, {})).nodes.find((listed) => listed.node === name);
      if (row === undefined) throw new BrokerError('RMQ-1024', `(node ${name} does not answer)`);
      if (row.state === 'evacuated') return `node ${name} has no clients, and can be stopped`;
      if (row.state === 'serving')
        throw new BrokerError('RMQ-1023', `(the evacuation of node ${name})`, { cure: 'It was cancelled, or the node has restarted' });
      line.show(`${numberText(row.connections)} of ${numberText(row.connectionsAtStart ?? 0)} connections are left`);
      await pause(LOOK_MS, terminal.signal);
    }
    return 'the evacuation goes on in the background; `robust-ctl node evacuations` shows it';
  } finally {
    line.clear();
  }
}
