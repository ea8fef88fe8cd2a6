/*
  Whether the server answers. Once a request got no answer it is asked each second until it serves again; then all who listen ask for their data anew.
*/

export type Presence = { readonly isAway: false } | { readonly isAway: true; readonly sinceMs: number };

const AGAIN_MS = 1000;
const ANSWER_MS_MAX = 2000;
const HERE: Presence = { isAway: false };

let presence: Presence = HERE;
const listeners = new Set<(presence: Presence) => void>();

export function presenceNow(): Presence {
  return presence;
}

/** @returns what ends it. */
export function whenPresenceChanges(listener: (presence: Presence) => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/** A request was answered. */
export function onAnswer(): void {
  if (presence.isAway) become(HERE);
}

/** A request had no answer, or events stopped: it may be the server, or that request alone. */
export function onSilence(): void {
  if (!presence.isAway) void look();
}

async function look(): Promise<void> {
  if (await isServing()) {
    onAnswer();
    return;
  }
  if (!presence.isAway) become({ isAway: true, sinceMs: Date.now() });
  setTimeout(() => void look(), AGAIN_MS);
}

async function isServing(): Promise<boolean> {
  try {
    return (await fetch('../health/startup', { signal: AbortSignal.timeout(ANSWER_MS_MAX) })).ok;
  } catch {
    return false; // It is away, or takes too long: that is what was asked.
  }
}

function become(next: Presence): void {
  presence = next;
  for (const listener of [...listeners]) listener(next);
}
