import { ExpressionFault } from '../../../base/expression-syntax.js';
import { EXPRESSION_LENGTH_MAX, Expression } from '../../../broker/topics/rewrite/expression.js';
import type { StreamTopic } from '../../../broker/topics/streams/ports.js';

/** Steps at a time: about a millisecond. The tick goes on with what is left. */
const STEPS_MAX = 50_000;
/** So long after it was asked for last. */
const UNUSED_MS = 60_000;
const SEARCHES_MAX = 1000;

type Topic = Pick<StreamTopic, 'name' | 'isInternal' | 'filters'>;

interface Topics {
  /** Of a tenant; the same list for as long as nothing changes. */
  all(tenant: string): readonly Topic[];
}

/** A pattern of a tenant, and how far it is with the topics that there are. */
interface Search {
  readonly tenant: string;
  readonly expression: Expression;
  topics: readonly Topic[];
  next: number;
  matching: Topic[];
  /** When it came to its end last; null: it has not yet. */
  found: readonly Topic[] | null;
  usedMs: number;
}

/** Topics by the regular expressions that members of groups subscribe to. The whole name has to match. */
export class TopicPatterns {
  readonly #topics: Topics;
  readonly #searches = new Map<string, Search>();

  constructor(topics: Topics) {
    this.#topics = topics;
  }

  /** Among very many topics what is new is found a little later. @returns null if nothing is known yet. @throws ExpressionFault. */
  match(tenant: string, pattern: string, nowMs: number): readonly Topic[] | null {
    const key = `${tenant}\0${pattern}`;
    let search = this.#searches.get(key);
    if (search === undefined) {
      search = { tenant, expression: wholeNameExpression(pattern), topics: [], next: 0, matching: [], found: null, usedMs: 0 };
      const [oldest] = this.#searches.keys();
      if (this.#searches.size >= SEARCHES_MAX) this.#searches.delete(oldest);
      this.#searches.set(key, search);
    }
    search.usedMs = nowMs;
    this.#goOn(search);
    return search.found;
  }

  onTick(nowMs: number): void {
    for (const [key, search] of this.#searches)
      if (search.usedMs + UNUSED_MS <= nowMs) this.#searches.delete(key);
      else if (search.next < search.topics.length) {
        this.#goOn(search);
        return; // One at a time.
      }
  }

  #goOn(search: Search): void {
    const topics = this.#topics.all(search.tenant);
    if (topics !== search.topics) {
      search.topics = topics;
      search.next = 0;
      search.matching = [];
    } else if (search.next === topics.length && search.found !== null) return;
    for (let steps = 0; search.next < topics.length && steps < STEPS_MAX; search.next += 1) {
      const topic = topics[search.next];
      steps += topic.name.length * search.expression.stepsMax;
      if (!topic.isInternal && search.expression.match(topic.name) !== null) search.matching.push(topic);
    }
    if (search.next === topics.length) search.found = search.matching;
  }
}

/** An expression that matches whole names only. @throws ExpressionFault. */
export function wholeNameExpression(pattern: string): Expression {
  if (pattern.length > EXPRESSION_LENGTH_MAX) throw new ExpressionFault(`longer than ${EXPRESSION_LENGTH_MAX} characters`);
  const text = inOurWords(pattern);
  new Expression(text); // It has to be valid by itself: `a)(b` is not.
  return new Expression(`^(?:${text})$`);
}

/** Clients write as for RE2, which has more words for some things: `\Qquoted\E`, `(?P<name>...)`, and `\A` and `\z` for the ends. */
function inOurWords(pattern: string): string {
  return pattern.replace(/\\Q(.*?)(?:\\E|$)|\\.|\(\?P?<\w+>/gs, (found: string, quoted: string | undefined) => {
    if (quoted !== undefined) return quoted.replace(/\W/g, '\\$&');
    if (found.startsWith('(')) return '(?:';
    return found === '\\A' ? '^' : found === '\\z' ? '$' : found;
  });
}
