import { FilterTree, type SearchBudget } from '../base/filter-tree.js';
import { byPriority, STREAM_PRIORITY_MAX } from '../base/stream-priority.js';
import type { StreamSettings } from './journal-schema.js';
import { formatDuration } from './units.js';

/*
  Refuses or warns where messages would be stored in another stream than their operator probably expects. It follows the rules of
  broker/topics/streams/stream-resolver.ts for the streams of one tenant, but compares filters instead of resolving topics.
*/

const CATCH_ALL = 'mqtt';
/** Limits the length of an answer. */
const WARNINGS_MAX = 20;
/** Limits the work for an answer, which the main thread does. Every filter can overlap every other, so warnings beyond it are left out. */
const STEPS_MAX = 200_000;

export type FilteredStream = Pick<StreamSettings, 'name' | 'filters' | 'priority'>;
export type RoutedStream = FilteredStream & Pick<StreamSettings, 'storage' | 'flush' | 'retention_time'>;

export interface RoutingWarning {
  /** The stream that does not get the topics. */
  readonly stream: string;
  readonly text: string;
}

/** One way by which a stream takes topics. Among the routes that match a topic, the lowest rank wins. */
interface Route {
  readonly rank: number;
  readonly stream: RoutedStream;
  readonly levels: readonly string[];
  /** False for the name of a stream, and for the topics that are left to the catch-all stream. */
  readonly isFilter: boolean;
}

class Routes {
  readonly all: Route[] = [];
  readonly #tree = new FilterTree<Route>();
  readonly #budget: SearchBudget;

  constructor(streams: readonly RoutedStream[], budget: SearchBudget) {
    this.#budget = budget;
    for (const stream of [...streams].sort(byPriority)) for (const filter of new Set(stream.filters)) this.#add(stream, filter, true);
    const named = streams.filter(({ name }) => name !== CATCH_ALL && name !== 'mqtt.retained');
    for (const stream of named) this.#add(stream, stream.name, false);
    // Dotted names with escaped characters are left out.
    for (const stream of named) if (/^[^_]*\.[^_]*$/.test(stream.name)) this.#add(stream, stream.name.replaceAll('.', '/'), false);
    for (const stream of streams) if (stream.name === CATCH_ALL) this.#add(stream, '#', false);
  }

  /** Returns the routes that share a topic with the filter, by rank. */
  overlapping(levels: readonly string[]): Route[] {
    return this.#tree.overlapping(levels, this.#budget).sort((left, right) => left.rank - right.rank);
  }

  /** Returns the first route that takes all topics of the filter. */
  covering(levels: readonly string[]): Route | undefined {
    return this.overlapping(levels).find((route) => covers(route.levels, levels));
  }

  #add(stream: RoutedStream, filter: string, isFilter: boolean): void {
    const route = { rank: this.all.length, stream, levels: filter.split('/'), isFilter };
    this.all.push(route);
    this.#tree.add(route.levels, route);
  }
}

/** Reports the filters that lose topics to another stream. @param isMeant selects the streams of which a warning must name one. */
export function hiddenFilters(
  streams: readonly RoutedStream[],
  isMeant: (name: string) => boolean = () => true,
  budget: SearchBudget = { steps: STEPS_MAX },
): RoutingWarning[] {
  const routes = new Routes(
    streams.filter(({ filters }) => filters.length > 0),
    budget,
  );
  const warnings: RoutingWarning[] = [];
  for (const route of routes.all) {
    if (!route.isFilter || warnings.length === WARNINGS_MAX) break;
    const { name, priority } = route.stream;
    const earlier = routes.overlapping(route.levels).filter(({ rank }) => rank < route.rank);
    const whole = earlier.find(({ levels }) => covers(levels, route.levels));
    // An exception within a wider filter is what operators intend. So is any overlap that they have decided by priorities.
    const winner =
      whole ??
      earlier.find(({ stream, levels }) => stream !== route.stream && stream.priority === priority && !covers(route.levels, levels));
    if (winner === undefined || winner.stream === route.stream || !(isMeant(name) || isMeant(winner.stream.name))) continue;
    const reason = winner.stream.priority === priority ? 'its name comes first' : 'it has a higher priority';
    const cure =
      winner.stream.priority < STREAM_PRIORITY_MAX
        ? `give "${name}" a priority above ${winner.stream.priority}`
        : `lower the priority of "${winner.stream.name}" and give "${name}" a higher one`;
    const text =
      `the filter ${shown(route.levels)} of stream "${name}" is ${whole === undefined ? 'partly ' : ''}hidden by ${shown(winner.levels)} ` +
      `of stream "${winner.stream.name}", because ${reason}; ${cure} to store these topics there`;
    warnings.push({ stream: name, text });
  }
  return warnings;
}

/**
 * Refuses a change after which only the names of two streams would decide which of them gets a topic. The overlaps that `before` has stay
 * allowed, also with narrower filters, so that stored streams can still be opened and changed.
 */
export function faultOfOverlap(before: readonly FilteredStream[], after: readonly FilteredStream[]): RoutingWarning | null {
  const stored = new Map(before.map((stream) => [stream.name, stream]));
  const hadFilter = ({ name }: FilteredStream, levels: readonly string[]): boolean =>
    stored.get(name)?.filters.some((filter) => covers(filter.split('/'), levels)) === true;
  const trees = new Map<number, FilterTree<readonly [FilteredStream, readonly string[]]>>();
  const changed = new Set(namesOfChanged(after, before));
  // Each changed stream is compared with all that were added before it, so the unchanged ones come first.
  for (const stream of after.toSorted((left, right) => Number(changed.has(left.name)) - Number(changed.has(right.name)))) {
    const tree = trees.get(stream.priority) ?? new FilterTree();
    trees.set(stream.priority, tree);
    const filters = stream.filters.map((filter) => filter.split('/'));
    for (const levels of changed.has(stream.name) ? filters : [])
      for (const [other, otherLevels] of tree.overlapping(levels)) {
        const shared = intersection(levels, otherLevels);
        const wasTie = stored.get(stream.name)?.priority === stored.get(other.name)?.priority;
        if (wasTie && hadFilter(stream, shared) && hadFilter(other, shared)) continue;
        const text =
          `the filter ${shown(levels)} overlaps ${shown(otherLevels)} of stream "${other.name}", and both streams have the priority ` +
          `${stream.priority}; only one stream stores a topic, so give a higher priority to the one that is to get ${shown(shared)}`;
        return { stream: stream.name, text };
      }
    for (const levels of filters) tree.add(levels, [stream, levels]);
  }
  return null;
}

/** Reports the hidden filters in which a changed stream has a part, and the topics that the change moves to weaker storage. */
export function routingWarnings(before: readonly RoutedStream[], after: readonly RoutedStream[]): RoutingWarning[] {
  const changed = new Set([...namesOfChanged(before, after), ...namesOfChanged(after, before)]);
  if (changed.size === 0) return [];
  const budget = { steps: STEPS_MAX };
  // Moves can lose data, so they get the budget first.
  const moves = weakerMoves(new Routes(before, budget), new Routes(after, budget), changed);
  return [...hiddenFilters(after, (name) => changed.has(name), budget), ...moves];
}

/** Names the streams with filters that are missing or different among the others. */
function namesOfChanged(streams: readonly FilteredStream[], others: readonly FilteredStream[]): string[] {
  const textOf = ({ name, filters, priority }: FilteredStream): string => JSON.stringify([name, filters, priority]);
  const known = new Set(others.filter(({ filters }) => filters.length > 0).map(textOf));
  return streams.filter((stream) => stream.filters.length > 0 && !known.has(textOf(stream))).map(({ name }) => name);
}

function weakerMoves(before: Routes, after: Routes, changed: ReadonlySet<string>): RoutingWarning[] {
  const warnings = new Map<string, RoutingWarning>();
  const compare = (from: Route, to: Route): void => {
    const [source, target] = [from.stream.name, to.stream.name];
    if (source === target || !(from.isFilter || to.isFilter) || warnings.size === WARNINGS_MAX) return;
    const weaknesses = weaknessesOf(to.stream, from.stream);
    const levels = intersection(from.levels, to.levels);
    if (weaknesses.length === 0 || before.covering(levels) !== from || after.covering(levels) !== to) return;
    const text = `topics of ${shown(levels)} move from stream "${source}" to stream "${target}", which ${weaknesses.join(' and ')}`;
    warnings.set(text, { stream: source, text });
  };
  for (const from of before.all) if (changed.has(from.stream.name)) for (const to of after.overlapping(from.levels)) compare(from, to);
  for (const to of after.all) if (changed.has(to.stream.name)) for (const from of before.overlapping(to.levels)) compare(from, to);
  return [...warnings.values()];
}

function weaknessesOf(target: RoutedStream, source: RoutedStream): string[] {
  const weaknesses: string[] = [];
  const [targetMs, sourceMs] = [target.retention_time, source.retention_time];
  if (targetMs > 0 && (sourceMs === 0 || targetMs < sourceMs))
    weaknesses.push(`keeps records for ${formatDuration(targetMs)} instead of ${sourceMs === 0 ? 'forever' : formatDuration(sourceMs)}`);
  if (target.storage === 'memory' && source.storage !== 'memory') weaknesses.push('is only in memory');
  else if (target.flush === 'interval' && source.flush === 'commit') weaknesses.push('acknowledges messages before they are flushed');
  return weaknesses;
}

/** Whether `outer` matches every topic of `inner`. It does not tell `$` from other first levels. */
function covers(outer: readonly string[], inner: readonly string[]): boolean {
  for (const [at, level] of outer.entries()) {
    if (level === '#') return true;
    if (at === inner.length || inner[at] === '#' || (level !== '+' && level !== inner[at])) return false;
  }
  return outer.length === inner.length;
}

/** Returns the filter for the topics that two overlapping filters have in common. */
function intersection(left: readonly string[], right: readonly string[]): string[] {
  const levels: string[] = [];
  for (let at = 0; at < Math.max(left.length, right.length); at += 1) {
    if (left[at] === '#' || right[at] === '#') return [...levels, ...(left[at] === '#' ? right : left).slice(at)];
    levels.push(left[at] === '+' ? right[at] : left[at]);
  }
  return levels;
}

function shown(levels: readonly string[]): string {
  return JSON.stringify(levels.join('/'));
}
