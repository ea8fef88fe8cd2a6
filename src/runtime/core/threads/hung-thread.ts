import { Session } from 'node:inspector';

/**
 * From the request until the thread has closed. A thread that runs JS pauses at once, but on a busy machine its processor may be
 * taken; to give up on it early risks the process.
 */
const CLOSE_MS_MAX = 10_000;

/** What a thread calls its listener for, when main stops it in the middle of something: `process.emit` of this name. */
export const CLOSE_EVENT = 'closeBeforeThreadEnds';

const REQUEST = { enable: 1, pause: 2, close: 3, resume: 4, disable: 5 } as const;

interface WorkerMessage {
  readonly id?: number;
  readonly method?: string;
  readonly params?: { readonly callFrames?: readonly { readonly callFrameId: string }[] };
  readonly result?: { readonly result?: { readonly value?: unknown } };
}

/**
 * Reaches into a thread that hangs in JS, before it is terminated. Two reasons: a thread that is terminated with uWebSockets.js
 * listening aborts the whole process, and a thread that hangs reads no messages; and the stack tells where it hangs.
 * The debugger can do both: it pauses the thread wherever it is, and has it emit CLOSE_EVENT and say its stack there.
 * @param threadId `worker.threadId`.
 * @param done called once, with the innermost frames first; empty if the thread did not pause (it hangs outside of JS).
 */
export function closeHungThread(threadId: number, done: (stack: readonly string[]) => void, closeMsMax: number = CLOSE_MS_MAX): void {
  const session = new Session();
  let workerSession = '';
  let stack: readonly string[] = [];
  let isOver = false;
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    clearTimeout(timer);
    // A thread that is left paused, or pauses after we have gone, can never be terminated. Disabling the debugger resumes it.
    if (workerSession !== '') send(REQUEST.disable, 'Debugger.disable');
    session.disconnect();
    done(stack);
  };
  const timer = setTimeout(end, closeMsMax);
  const send = (id: number, method: string, params: object = {}): void =>
    session.post('NodeWorker.sendMessageToWorker', { sessionId: workerSession, message: JSON.stringify({ id, method, params }) });

  session.connect();
  session.on('NodeWorker.attachedToWorker', ({ params }) => {
    if (!params.workerInfo.title.startsWith(`[worker ${threadId}]`)) return; // Its workerId is a count of the inspector's own.
    workerSession = params.sessionId;
    send(REQUEST.enable, 'Debugger.enable');
    send(REQUEST.pause, 'Debugger.pause');
  });
  session.on('NodeWorker.receivedMessageFromWorker', ({ params }) => {
    if (params.sessionId !== workerSession) return;
    const message: WorkerMessage = JSON.parse(params.message);
    const frame = message.params?.callFrames?.at(0);
    if (message.method === 'Debugger.paused' && frame !== undefined) {
      // Its own words: the thread knows which line of the source each of its lines was.
      const expression = `(globalThis.process.emit(${JSON.stringify(CLOSE_EVENT)}), new Error().stack)`;
      send(REQUEST.close, 'Debugger.evaluateOnCallFrame', { callFrameId: frame.callFrameId, expression, returnByValue: true });
    } else if (message.id === REQUEST.close) {
      stack = framesOf(message.result?.result?.value);
      send(REQUEST.resume, 'Debugger.resume');
    } else if (message.id === REQUEST.resume) end();
  });
  session.post('NodeWorker.enable', { waitForDebuggerOnStart: false });
}

/** Of a stack as text, without the line of whoever asked. */
function framesOf(text: unknown): readonly string[] {
  if (typeof text !== 'string') return [];
  const lines = text.split('\n').filter((line) => /^\s+at /.test(line) && !line.includes('eval at'));
  return lines.map((line) => line.trim().slice('at '.length));
}
