import { useCallback, useEffect, useState } from 'preact/hooks';
import { encodeRequest, type HttpRequest, Problem, send } from './ask.js';
import type { Checked, FieldsOf, Operation, ResponseOf } from './fields.js';
import { presenceNow, whenPresenceChanges } from './presence.js';

export interface Answered<R> {
  /** The latest answer; null: there is none yet. */
  readonly value: R | null;
  /** Why the latest request failed; null: it did not. What was known before stays. */
  readonly problem: Problem | null;
  readonly isAsking: boolean;
  /** Asks again now, after a change. */
  readonly again: () => void;
}

export interface AnswerOptions {
  /** Ask again after so long. 0: only when something changes. Nobody is asked while the page is hidden or the server is away. */
  readonly everyMs?: number;
}

/**
 * An answer of the API that stays up to date. While the fields change, rows of before stay where they are.
 * No request is sent while the name or the fields are null.
 */
export function useAnswer<Name extends Operation, const Given extends FieldsOf<Name>>(
  name: Name | null,
  fields: Checked<Name, Given> | null,
  { everyMs = 0 }: AnswerOptions = {},
): Answered<ResponseOf<Name>> {
  return useResponse(name && fields && encodeRequest(name, fields), everyMs);
}

/** The part that `useAnswer` and `useList` share. Pages call those two, which check the fields. */
export function useResponse<R>(request: HttpRequest | null, everyMs: number): Answered<R> {
  const url = request?.url ?? null;
  const [state, setState] = useState<{ value: R | null; problem: Problem | null; url: string | null }>({
    value: null,
    problem: null,
    url: null,
  });
  const [round, setRound] = useState(0);
  const again = useCallback(() => setRound((before) => before + 1), []);

  useEffect(() => {
    if (request === null) return;
    const stop = new AbortController();
    let timer = 0;
    const ask = async (): Promise<void> => {
      clearTimeout(timer);
      try {
        const value = await send<R>(request, stop.signal);
        if (!stop.signal.aborted) setState({ value, problem: null, url });
      } catch (error) {
        if (stop.signal.aborted) return;
        const problem = error instanceof Problem ? error : new Problem(0, String(error));
        setState(({ value }) => ({ value, problem, url }));
      }
      if (everyMs > 0 && !stop.signal.aborted) timer = window.setTimeout(maybeAsk, everyMs);
    };
    const maybeAsk = (): void => {
      if (!document.hidden && !presenceNow().isAway) void ask();
    };
    const endPresence = whenPresenceChanges(maybeAsk);
    if (everyMs > 0) document.addEventListener('visibilitychange', maybeAsk, { signal: stop.signal });
    void ask();
    return () => {
      stop.abort();
      clearTimeout(timer);
      endPresence();
    };
  }, [url, round, everyMs]);

  return { value: state.value, problem: state.problem, isAsking: url !== state.url, again };
}
