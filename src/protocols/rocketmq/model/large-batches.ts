import type { Task } from '../../../base/task.js';
import type { Session } from './session.js';

/** The messages between two looks at the clock. */
const STEP_MESSAGES = 256;

/** Converts the messages of a batch, over several turns if they are many. Later requests of the socket wait, so they keep their order. */
export function* mapBatch<Item, Result>({ socket }: Session, items: Iterable<Item>, convert: (item: Item) => Result): Task<Result[]> {
  const results: Result[] = [];
  for (const item of items) {
    if (results.push(convert(item)) % STEP_MESSAGES !== 0) continue;
    socket.hold();
    yield;
    socket.release();
  }
  return results;
}
