import { Option } from 'commander';
import { TRACE_DELETE, TRACE_LIST, TRACE_READ, TRACE_START, TRACE_STOP, type TraceStartAsk } from '../../../admin/questions/mqtt-traces.js';
import { EXIT } from '../../command-line.js';
import { secondText } from '../columns.js';
import { tellDone } from '../pages.js';
import { questionVerb } from '../question-verb.js';
import { type TenantFlag, tenant, type VerbGroup, verb, wholeNumber, wholeSeconds } from '../verb.js';

interface StartFlags extends TenantFlag {
  readonly client?: string;
  readonly topic?: string;
  readonly address?: string;
  readonly seconds: number;
  readonly bytesMax: number;
  readonly payload: number;
}

const KINDS = ['client', 'topic', 'address'] as const;

export const TRACES: VerbGroup = {
  topic: 'trace',
  summary: 'Traces: packets of a client, a topic or an address',
  verbs: [
    verb<StartFlags>({
      verb: 'start',
      summary: 'Start a trace; passwords are left out',
      args: ['<name>'],
      options: [
        new Option('--client <pattern>', 'clients whose identifier matches; * and ? are wildcards'),
        new Option('--topic <filter>', 'messages of topics that match'),
        new Option('--address <pattern>', 'clients whose address matches; * and ? are wildcards'),
        tenant(),
        new Option('--seconds <count>', 'duration of the trace (60, 10m)').argParser(wholeSeconds).default(600),
        new Option('--bytes-max <count>', 'maximum trace size in bytes').argParser(wholeNumber).default(10_485_760),
        new Option('--payload <bytes>', 'bytes of each payload to show').argParser(wholeNumber).default(0),
      ],
      examples: [
        'mqtt trace start why-silent --client sensor-17',
        "mqtt trace start commands --topic 'commands/#' --payload 64 --seconds 60",
        "mqtt trace start site-b --address '10.20.*' --bytes-max 1000000",
      ],
      covers: [TRACE_START],
      faultOf: (_args, flags) =>
        KINDS.filter((kind) => flags[kind] !== undefined).length === 1 ? null : 'pass exactly one of --client, --topic and --address',
      run: (call, [name], flags) => {
        const kind = KINDS.find((one) => flags[one] !== undefined) ?? 'client';
        const { seconds, bytesMax, payload: payloadBytesMax } = flags;
        const ask: TraceStartAsk = { name, kind, value: flags[kind] ?? '', tenant: flags.tenant, seconds, bytesMax, payloadBytesMax };
        return tellDone(call, TRACE_START, ask);
      },
    }),
    questionVerb('mqtt trace list', TRACE_LIST, {
      examples: ['mqtt trace list', 'mqtt trace list --limit 10', 'mqtt trace list -o json'],
      columns: [
        'name',
        ['TARGET', (row) => (row.isRunning ? row.of : '-')],
        ['>SIZE', 'bytes'],
        'changedAtMs',
        ['ENDS', ({ endsAtMs }) => (endsAtMs === null ? 'ended' : secondText(endsAtMs))],
        'lost',
      ],
    }),
    questionVerb('mqtt trace stop', TRACE_STOP, {
      examples: ['mqtt trace stop why-silent', 'mqtt trace stop commands', 'mqtt trace stop site-b -o json'],
    }),
    verb<object>({
      verb: 'download',
      summary: 'Write a trace to standard output',
      args: ['<name>'],
      options: [],
      examples: [
        'mqtt trace download why-silent',
        'mqtt trace download why-silent > why-silent.log',
        'mqtt trace download commands | less',
      ],
      covers: [TRACE_READ],
      run: async ({ node, terminal }, [name]) => {
        let offset: number | null = 0;
        while (offset !== null && !terminal.signal.aborted) {
          const page: { readonly base64: string; readonly next: number | null } = await node.put(TRACE_READ, { name, offset });
          await terminal.out(Buffer.from(page.base64, 'base64').toString('latin1'));
          offset = page.next;
        }
        return EXIT.ok;
      },
    }),
    questionVerb('mqtt trace delete', TRACE_DELETE, {
      confirm: ({ name }) => `Delete the trace "${name}"?`,
      examples: ['mqtt trace delete why-silent', 'mqtt trace delete why-silent --yes', 'mqtt trace delete commands --yes -o json'],
    }),
  ],
};
