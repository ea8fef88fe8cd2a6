import { LEAF_KINDS } from './layers.js';
import { LIVE_RULES, type LiveRule, NOT_LIVE, type SettingsThread } from './live-settings.js';
import type { Settings } from './schema.js';

/** One setting that differs between two sets of settings. */
export interface SettingChange {
  readonly path: string;
  readonly before: unknown;
  readonly after: unknown;
  /** True if a running server takes it over; false if it needs a restart. */
  readonly isHot: boolean;
  /** Why it needs a restart, in words that follow "it"; empty: it does not. */
  readonly why: string;
}

/** What a reload would change, in the order of the schema. */
export function changesBetween(before: Settings, after: Settings): SettingChange[] {
  const changes: SettingChange[] = [];
  for (const path of LEAF_KINDS.keys()) {
    const oldValue = settingAt(before, path);
    const newValue = settingAt(after, path);
    if (JSON.stringify(oldValue) === JSON.stringify(newValue)) continue;
    const why = whyNotLive(path, oldValue, newValue);
    changes.push({ path, before: oldValue, after: newValue, isHot: why === '', why });
  }
  return changes;
}

/** `before` with those of the changes that a running server takes over: what is in force after a reload. */
export function withLiveChanges(before: Settings, changes: readonly SettingChange[]): Settings {
  const live = changes.filter(({ isHot }) => isHot);
  return live.reduce((settings, { path, after }) => withSetting(settings, path.split('.'), after), before);
}

/** Who has to hear of the changes that are taken over. */
export function threadsOf(changes: readonly SettingChange[]): ReadonlySet<SettingsThread> {
  return new Set(changes.filter(({ isHot }) => isHot).flatMap(({ path }) => ruleOf(path).threads));
}

/** The value at `mqtt.tcp.port`; undefined if there is none. */
export function settingAt(settings: Settings, path: string): unknown {
  let node: unknown = settings;
  for (const part of path.split('.')) node = typeof node === 'object' && node !== null ? Reflect.get(node, part) : undefined;
  return node;
}

/** The line of the longest path that fits. */
export function ruleOf(path: string): LiveRule {
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    const rule = LIVE_RULES.get(path.slice(0, end));
    if (rule !== undefined) return rule;
  }
  return NOT_LIVE;
}

/** Empty: it is taken over. A number that shrinks always fits where it was. */
function whyNotLive(path: string, before: unknown, after: unknown): string {
  const { threads, why, upTo } = ruleOf(path);
  if (threads.length === 0) return why;
  const isBeyond = typeof before === 'number' && typeof after === 'number' && after > upTo && after > before;
  return isBeyond ? `${why} above ${upTo}` : '';
}

/** A copy in which one value is another one. */
export function withSetting<T extends object>(node: T, [key, ...rest]: readonly string[], value: unknown): T {
  const inner: unknown = Reflect.get(node, key);
  const changed = rest.length === 0 || typeof inner !== 'object' || inner === null ? value : withSetting(inner, rest, value);
  return Object.assign(Array.isArray(node) ? [] : {}, node, { [key]: changed });
}
