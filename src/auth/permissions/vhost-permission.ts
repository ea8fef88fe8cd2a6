import { escapePattern, type NamePattern, tryNamePattern } from '../../base/name-pattern.js';
import type { StoredPermission } from '../../metadata/ports.js';
import type { PermissionRight, TopicVariables, VhostPermission } from '../ports.js';

const MATCH_ALL: ReadonlySet<string> = new Set(['.*', '^.*']);
const VARIABLE = /\{(username|vhost|client_id)\}/g;
/** Compiled patterns that one permission keeps. Only those with `{client_id}` differ between the clients of a user. */
const PATTERNS_KEPT_MAX = 1024;

/** The regular expressions of one user in one vhost. They are compiled when they are first needed, and shared by the user's clients. */
export class CompiledPermission implements VhostPermission {
  readonly isGranted: boolean;
  readonly isUnlimited: boolean;
  readonly isOfAnonymous: boolean;
  readonly #stored: StoredPermission;
  /** Null: the text is no pattern, so nothing matches it. */
  readonly #patterns = new Map<string, NamePattern | null>();

  constructor(stored: StoredPermission) {
    const { isGranted, configure, write, read, topics } = stored;
    this.#stored = stored;
    this.isGranted = isGranted;
    this.isOfAnonymous = stored.user === '';
    this.isUnlimited = isGranted && topics.length === 0 && [configure, write, read].every((text) => MATCH_ALL.has(text));
  }

  allows(right: PermissionRight | 'any', name: string): boolean {
    if (right === 'any') return this.allows('configure', name) || this.allows('write', name) || this.allows('read', name);
    return this.isGranted && this.#matches(this.#stored[right], name);
  }

  limitsTopics(right: 'write' | 'read', exchange: string): boolean {
    return this.#stored.topics.some((topic) => topic.exchange === exchange && !MATCH_ALL.has(topic[right]));
  }

  allowsTopic(right: 'write' | 'read', exchange: string, routingKey: string, variables: TopicVariables): boolean {
    const topic = this.#stored.topics.find((known) => known.exchange === exchange);
    if (topic === undefined) return true;
    const text = topic[right].replace(VARIABLE, (variable, name: keyof TopicVariables) => escapePattern(variables[name] ?? variable));
    return this.#matches(text, routingKey);
  }

  /** As in RabbitMQ, the empty expression matches only the empty name. */
  #matches(text: string, name: string): boolean {
    if (MATCH_ALL.has(text)) return true;
    if (text === '') return name === '';
    let pattern = this.#patterns.get(text);
    if (pattern === undefined) {
      if (this.#patterns.size >= PATTERNS_KEPT_MAX) this.#patterns.clear();
      const compiled = tryNamePattern(text);
      pattern = typeof compiled === 'string' ? null : compiled;
      this.#patterns.set(text, pattern);
    }
    return pattern?.test(name) ?? false;
  }
}
