import { useEffect, useRef } from 'preact/hooks';
import type { NodeRates, NodeTotals } from '../../src/admin/questions/overview.js';
import { urlOf } from './ask.js';
import { onAnswer, onSilence, presenceNow, whenPresenceChanges } from './presence.js';

/*
  What happens on the node, as it happens: one stream of events for the page, whoever wants what. It is closed while the page is hidden or the server is away,
  so that pages in other tabs cost nothing; a browser opens six streams to a host at most.
*/

export interface LiveEvents {
  readonly numbers: {
    readonly rates: NodeRates;
    readonly totals: NodeTotals;
  };
  readonly alarm: unknown;
  readonly client: {
    readonly what: 'connected' | 'disconnected' | 'subscribed' | 'unsubscribed' | 'refused';
    readonly clientId: string;
    readonly tenant: string;
    readonly reason: string;
    readonly atMs: number;
  };
  readonly audit: unknown;
  readonly message: { readonly topic: string; readonly clientId: string };
  /** Events that the server left out, for there were too many. */
  readonly skipped: { readonly count: number; readonly of: string };
}

export interface Wish {
  readonly topics: readonly ('numbers' | 'alarms' | 'clients' | 'audit')[];
  /** Messages that a subscriber would get. One part of the page may have a filter at a time. */
  readonly filter?: string;
  readonly tenant?: string;
}

type Listeners = { readonly [Name in keyof LiveEvents]?: (event: LiveEvents[Name]) => void };

const NAMES = ['numbers', 'alarm', 'client', 'audit', 'message', 'skipped'] as const;
/** Numbers come each second: without them something is wrong. */
const SILENT_MS_MAX = 2500;
const AGAIN_MS = 2000;

const wishes = new Map<Wish, Listeners>();
let source: EventSource | null = null;
let openUrl = '';
let watch = 0;
let isWatching = false;

/** @param wish null: nothing now. */
export function useLive(wish: Wish | null, listeners: Listeners): void {
  const latest = useRef(listeners);
  latest.current = listeners;
  const key = JSON.stringify(wish);
  useEffect(() => {
    if (wish === null) return;
    const forward = Object.fromEntries(
      NAMES.map((name) => [name, (event: never) => (latest.current[name] as ((event: never) => void) | undefined)?.(event)]),
    );
    wishes.set(wish, forward);
    reconsider();
    return () => {
      wishes.delete(wish);
      reconsider();
    };
  }, [key]);
}

function reconsider(): void {
  if (!isWatching) {
    isWatching = true;
    document.addEventListener('visibilitychange', reconsider);
    whenPresenceChanges(reconsider);
  }
  const url = document.hidden || presenceNow().isAway ? '' : urlOfWishes();
  if (url === openUrl) return;
  openUrl = url;
  source?.close();
  source = null;
  clearTimeout(watch);
  if (url !== '') queueMicrotask(() => url === openUrl && source === null && open(url));
}

function urlOfWishes(): string {
  if (wishes.size === 0) return '';
  const all = [...wishes.keys()];
  const topics = [...new Set(['numbers', ...all.flatMap((wish) => wish.topics)])].join();
  const { filter = '', tenant = '' } = all.findLast((wish) => wish.filter !== undefined) ?? {};
  return urlOf('event-stream', { topics, filter, tenant });
}

function open(url: string): void {
  const opened = new EventSource(url);
  source = opened;
  const heard = (): void => {
    clearTimeout(watch);
    watch = window.setTimeout(onSilence, SILENT_MS_MAX);
  };
  opened.onopen = () => {
    onAnswer();
    heard();
  };
  opened.onerror = () => {
    onSilence();
    // The browser tries again by itself, but not after an answer that is no stream.
    if (opened.readyState === EventSource.CLOSED && source === opened)
      setTimeout(() => {
        if (source !== opened) return;
        openUrl = '';
        reconsider();
      }, AGAIN_MS);
  };
  for (const name of NAMES)
    opened.addEventListener(name, ({ data }: MessageEvent<string>) => {
      heard();
      const event = JSON.parse(data);
      for (const listeners of [...wishes.values()]) (listeners[name] as ((event: unknown) => void) | undefined)?.(event);
    });
}
