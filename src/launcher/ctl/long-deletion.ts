import type { Question } from '../../admin/questions/question.js';
import { ProgressLine } from './progress-line.js';
import { stopIfInterrupted } from './state/requests.js';
import type { RunCall } from './verb.js';

interface Resumable {
  readonly resume?: string | undefined;
}

/** Repeats the request of a deletion until that is complete, and shows its progress on standard error. @returns the last response. */
export async function deleteToEnd<A extends Resumable, R extends Resumable>(
  call: Pick<RunCall, 'node' | 'terminal'>,
  question: Question<A, R>,
  ask: A,
  progressText: (answer: R) => string,
): Promise<R> {
  let answer = await call.node.put(question, { ...ask, resume: '' });
  if (answer.resume === undefined) return answer;
  const progress = new ProgressLine(call.terminal);
  try {
    while (answer.resume !== undefined) {
      progress.show(progressText(answer));
      stopIfInterrupted(call);
      answer = await call.node.put(question, { ...ask, resume: answer.resume });
    }
    return answer;
  } finally {
    progress.clear();
  }
}
