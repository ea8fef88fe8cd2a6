import { MessageChannel, MessagePort, parentPort, type ResourceLimits, Worker, workerData } from 'node:worker_threads';
import { assert } from '../../../base/assert.js';

/*
  A thread is started before it is known what it is to do: it loads its code, and waits for the hand-over of main.

    main     startThread      handOver.postMessage
                  |                    |
    thread        +--> loads    wait --+--> runThread runs it
*/

export interface ThreadKind {
  readonly entry: URL;
  readonly name: string;
  readonly resourceLimits?: ResourceLimits;
}

/** A thread that loads its code, or has. */
export interface WaitingThread {
  readonly worker: Worker;
  /** Takes one message: what the thread starts from. */
  readonly handOver: MessagePort;
}

export function startThread({ entry, ...options }: ThreadKind): WaitingThread {
  const { port1, port2 } = new MessageChannel();
  return { worker: new Worker(entry, { ...options, workerData: port2, transferList: [port2] }), handOver: port1 };
}

/** On a thread that `startThread` started: runs it as soon as main has handed over what it starts from. Both run the same build, so a look at that is enough. */
export function runThread<HandOver>(
  isHandOver: (value: unknown) => value is HandOver,
  run: (handOver: HandOver, port: MessagePort) => Promise<void>,
): void {
  const port = parentPort;
  const handOvers: unknown = workerData;
  assert(port !== null && handOvers instanceof MessagePort, 'main starts it as a thread, with a port for the hand-over');
  handOvers.once('message', (handOver: unknown) => {
    handOvers.close();
    assert(isHandOver(handOver), 'main hands over what this thread needs');
    void run(handOver, port);
  });
}
