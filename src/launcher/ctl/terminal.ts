import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { BrokerError, systemCodeOf } from '../../base/errors.js';

/** Where a command writes, and whom it can ask. */
export interface Terminal {
  /** Done when it is written. Rejects with BrokerError RMQ-1026. */
  out(text: string): Promise<void>;
  err(text: string): void;
  /** Somebody sees standard error and can answer. */
  readonly isInteractive: boolean;
  /** A row of standard error can be written over. */
  readonly hasProgress: boolean;
  /** Aborted by Ctrl-C, and when nobody reads standard output any more. */
  readonly signal: AbortSignal;
  /** True for yes. @param timeoutMs after which the answer is no; Ctrl-C then aborts `signal`, since it must differ from no. */
  confirm(question: string, timeoutMs?: number): Promise<boolean>;
  /** A line that nobody sees being typed; empty if there was none. */
  secret(question: string): Promise<string>;
  /** Says which broker the command acts on, if that is a remote one. */
  nameBroker?(): void;
}

/** That of this process. */
export function processTerminal(): Terminal {
  const abort = new AbortController();
  // Touching process.stdin would make a pipe non-blocking, and reading a password from a slow program would then fail with EAGAIN.
  const { stdout, stderr } = process;
  process.once('SIGINT', () => abort.abort('interrupted')); // A second one ends the process.
  process.once('SIGTERM', () => abort.abort('interrupted'));
  stdout.on('error', (error) => {
    if (systemCodeOf(error) === 'EPIPE') abort.abort('unread'); // Anything else is told by the write that failed.
  });
  return {
    out: (text) => writeOut(text, abort.signal),
    err: (text) => void stderr.write(text),
    isInteractive: isatty(0) && stderr.isTTY === true,
    hasProgress: stderr.isTTY === true,
    signal: abort.signal,
    confirm: async (question, timeoutMs) => {
      const limit = timeoutMs === undefined ? null : { timeoutMs, onInterrupt: () => abort.abort('interrupted') };
      return /^y(es)?$/i.test(await askOnTerminal(`${question} [y/N] `, abort.signal, true, limit));
    },
    secret: (question) => askOnTerminal(`${question}: `, abort.signal, false),
  };
}

/** Waits until it is written, so that memory does not fill while the reader is slow. */
function writeOut(text: string, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) {
      resolve();
      return;
    }
    const end = (): void => resolve();
    signal.addEventListener('abort', end);
    process.stdout.write(text, (error) => {
      signal.removeEventListener('abort', end);
      const code = systemCodeOf(error);
      if (code === '' || code === 'EPIPE') resolve();
      else reject(new BrokerError('RMQ-1026', `(standard output: ${code})`, { cause: error }));
    });
  });
}

interface TimeLimit {
  readonly timeoutMs: number;
  readonly onInterrupt: () => void;
}

/** @returns the line without blanks around it; empty if it was interrupted. */
function askOnTerminal(question: string, signal: AbortSignal, isShown: boolean, limit: TimeLimit | null = null): Promise<string> {
  return new Promise((resolve) => {
    // What is typed comes back by `output`; for a secret that is nowhere.
    const output = isShown ? process.stderr : new Writable({ write: (_chunk, _encoding, done) => done() });
    if (!isShown) process.stderr.write(question);
    const lines = createInterface({ input: process.stdin, output, terminal: true });
    const close = (): void => lines.close();
    signal.addEventListener('abort', close, { once: true });
    const timer = limit === null ? undefined : setTimeout(() => lines.write('\n'), limit.timeoutMs);
    lines.on('SIGINT', limit?.onInterrupt ?? close);
    lines.on('close', () => {
      clearTimeout(timer);
      if (!isShown) process.stderr.write('\n');
      resolve(''); // Without effect if it was answered before.
    });
    lines.question(isShown ? question : '', (answer) => {
      resolve(isShown ? answer.trim() : answer);
      lines.close();
    });
  });
}

/** Asks, unless `--yes` answered. @throws BrokerError RMQ-1025. */
export async function confirm(terminal: Terminal, isConfirmed: boolean, question: string): Promise<void> {
  if (isConfirmed) return;
  terminal.nameBroker?.();
  if (!terminal.isInteractive) throw new BrokerError('RMQ-1025', '(cannot ask for confirmation without a terminal)');
  if (!(await terminal.confirm(question))) throw new BrokerError('RMQ-1025', '(nothing was changed)');
}

const STOP_MS = 10_000;

/** For what somebody at a terminal may not expect, and a script that has one must not hang at. @throws BrokerError RMQ-1025. */
export async function giveTimeToStop(terminal: Terminal, text: string): Promise<void> {
  terminal.nameBroker?.();
  terminal.err(`${text}\nPress Ctrl-C within ${STOP_MS / 1000} s to cancel; --yes skips this wait.\n`);
  await pause(STOP_MS, terminal.signal);
  if (terminal.signal.aborted) throw new BrokerError('RMQ-1025', '(nothing was changed)');
}

const OFFER_MS = 30_000;

/** Like `giveTimeToStop`, with a question. No answer is no. @throws BrokerError RMQ-1025. */
export async function offer(terminal: Terminal, text: string, question: string): Promise<boolean> {
  terminal.nameBroker?.();
  terminal.err(`${text}\nPress Ctrl-C to cancel. No answer within ${OFFER_MS / 1000} s means no; --yes skips this question.\n`);
  const isAccepted = await terminal.confirm(question, OFFER_MS);
  if (terminal.signal.aborted) throw new BrokerError('RMQ-1025', '(nothing was changed)');
  return isAccepted;
}

/** Resolves after the time, or when the command is to end. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) {
      resolve();
      return;
    }
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener('abort', end);
  });
}
