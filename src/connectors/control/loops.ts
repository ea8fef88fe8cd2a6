import type { RuleInput } from '../../rules/ports.js';
import { RuleMistake } from '../../rules/ports.js';
import { DEAD_LETTERS_PREFIX } from '../delivery/dead-letters.js';
import { filterCovers, filtersOverlap } from '../delivery/filters.js';
import type { InputStream } from '../delivery/ports.js';
import { destinationOfUrl } from '../delivery/republish.js';
import { Selection } from '../delivery/selection.js';
import type { NewMessage } from '../ports.js';
import type { ConnectorPlan } from './ports.js';

/* Finds sinks that would feed themselves. A topic that begins with a placeholder cannot be judged; republish.ts stops such a message. */

interface Link {
  readonly name: string;
  readonly input: RuleInput;
  /** The topics and streams that its messages and dead letters go to. */
  readonly output: RuleInput;
}

/** @returns the names of the sinks of a loop through `plan`, or null. */
export function loopThrough(plan: ConnectorPlan, others: readonly ConnectorPlan[], streams: readonly InputStream[]): string[] | null {
  const sinks = others.filter(({ kind, tenant, name }) => kind === 'sink' && tenant === plan.tenant && name !== plan.name);
  const links = [plan, ...sinks].flatMap((sink) => linkOf(sink, streams));
  const paths = new Map([[links[0], [plan.name]]]);
  for (const [link, path] of paths)
    for (const next of links) {
      if (!feeds(link.output, next.input)) continue;
      if (next === links[0]) return [...path, plan.name];
      if (!paths.has(next)) paths.set(next, [...path, next.name]);
    }
  return null;
}

function feeds(output: RuleInput, input: RuleInput): boolean {
  if (output.streams.some((name) => input.streams.includes(name))) return true;
  return output.filters.some((written) => input.filters.some((read) => filtersOverlap(written, read)));
}

/** Compiling all rules again for each new sink would take long. */
const inputs = new WeakMap<ConnectorPlan, RuleInput>();

function linkOf(plan: ConnectorPlan, all: readonly InputStream[]): Link[] {
  const { name, definition } = plan;
  const { filters, streams } = outputOf(destinationOfUrl(definition.url), all);
  try {
    const input = inputs.get(plan) ?? new Selection(definition).input;
    inputs.set(plan, input);
    return [{ name, input, output: { filters, streams: [...streams, DEAD_LETTERS_PREFIX + name] } }];
  } catch (error) {
    if (!(error instanceof RuleMistake)) throw error;
    return []; // It does not run.
  }
}

function outputOf(destination: NewMessage['destination'] | null, all: readonly InputStream[]): RuleInput {
  if (destination === null) return { filters: [], streams: [] };
  if (destination.kind === 'stream') return { filters: [destination.name.replaceAll('.', '/')], streams: [destination.name] };
  const filter = destination.name.replace(/[^/]*\$\{[^/]*/g, '+');
  if (filter.startsWith('+')) return { filters: [], streams: [] };
  const bound = all.filter(({ isCatchAll, filters }) => !isCatchAll && filters.some((held) => filtersOverlap(held, filter)));
  const isCovered = bound.some(({ filters }) => filters.some((held) => filterCovers(held, filter)));
  return { filters: [filter], streams: [...bound, ...all.filter(({ isCatchAll }) => isCatchAll && !isCovered)].map(({ name }) => name) };
}
