import type { Task } from '../../../base/task.js';
import { wait } from '../../../base/task.js';
import type { Front, FrontKind } from '../../../broker/core/peers/ports.js';
import type { RocketMqParts } from '../ports.js';
import { mapEach } from './request-tasks.js';

/** @returns the answers of the fronts that have lived to give one. */
export function* askEveryFront<Request, Answer>(
  { host, peers }: Pick<RocketMqParts, 'host' | 'peers'>,
  kind: FrontKind<Request, Answer>,
  request: Request,
): Task<(readonly [Front, Answer])[]> {
  const fronts = [...peers.fronts];
  const answers = yield* mapEach(host, fronts, (front) => wait<Answer | null>((resume) => peers.askFront(kind, front, request, resume)));
  return answers.flatMap((answer, at) => (answer === null ? [] : [[fronts[at], answer] as const]));
}
