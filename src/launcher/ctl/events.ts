import { Option } from 'commander';
import { EVENT_TOPICS, EVENTS_READ } from '../../admin/questions/events.js';
import { EXIT } from '../command-line.js';
import { printable } from './columns.js';
import type { NodeClient } from './node-client.js';
import { type LiveEvent, remoteEvents } from './remote/remote-events.js';
import { pause } from './terminal.js';
import { type Verb, verb, wholeNumber } from './verb.js';

interface EventFlags {
  readonly topics: string;
  readonly filter: string;
  readonly tenant: string;
  readonly count?: number;
}

const LOOK_MS = 250;

export const EVENTS_VERB: Verb = verb<EventFlags>({
  verb: 'events',
  summary: 'Show live events of the node, until Ctrl-C',
  description:
    'Show live events of the node, until Ctrl-C; with -o json each event is one line. GET /api/v1/events streams the same events',
  args: [],
  options: [
    new Option('--topics <list>', `comma-separated list of ${EVENT_TOPICS.join(', ')}; default: all, or none with --filter`).default(''),
    new Option('--filter <filter>', 'also show messages that match this filter').default(''),
    new Option('--tenant <name>', 'only this tenant').default(''),
    new Option('-n, --count <events>', 'exit after this number of events').argParser(wholeNumber),
  ],
  examples: ['events', 'events --topics clients,alarms', "events --filter 'site/#' --count 10 -o json"],
  covers: [EVENTS_READ],
  run: async ({ node, terminal, form }, _args, { topics, filter, tenant, count = Number.POSITIVE_INFINITY }) => {
    let left = count;
    if (left === 0) return EXIT.ok;
    const ask = { topics, filter, tenant };
    const events = node.remote === null ? localEvents(node, ask, terminal.signal) : remoteEvents(node.remote, ask, terminal.signal);
    for await (const { event, data } of events) {
      await terminal.out(form === 'json' ? `${JSON.stringify({ event, data })}\n` : lineOf(event, data));
      left -= 1;
      if (left === 0) break;
    }
    return EXIT.ok;
  },
});

async function* localEvents(node: NodeClient, ask: object, signal: AbortSignal): AsyncGenerator<LiveEvent> {
  let after = '';
  while (!signal.aborted) {
    const page = await node.ask({ verb: 'ask', question: EVENTS_READ.name, ask: { ...ask, after } }, EVENTS_READ.answers);
    after = page.after;
    yield* page.items;
    await pause(LOOK_MS, signal);
  }
}

/** `client  what=connected clientId=dev-1 ...` */
function lineOf(event: string, data: unknown): string {
  return `${event.padEnd(7)} ${printable(fieldsOf(data).join(' '))}\n`;
}

function fieldsOf(data: unknown): readonly string[] {
  return Object.entries(typeof data === 'object' && data !== null ? data : {}).flatMap(([name, value]: readonly [string, unknown]) => {
    if (value === null || value === '') return [];
    if (typeof value === 'object' && !Array.isArray(value)) return fieldsOf(value);
    if (name.endsWith('AtMs') || name === 'atMs') return [`${name.replace(/Ms$/, '')}=${new Date(Number(value)).toISOString()}`];
    return [`${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`];
  });
}
