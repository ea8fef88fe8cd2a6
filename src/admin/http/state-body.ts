import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { FastifyReply } from 'fastify';
import type { AnswerOf, AnyQuestion } from '../questions/question.js';
import { STATE_READ } from '../questions/state.js';

const ENTRIES_PER_TURN = 1000;

type State = AnswerOf<typeof STATE_READ>;

/**
 * Returns what a route sends for an answer. A large state becomes a stream of the same JSON text, because serialising it at once would hold
 * up the main thread. The state has been read completely by then, so a failure to read it still gets its own status code.
 */
export function bodyOf(question: AnyQuestion, answer: object, reply: FastifyReply): object {
  if (question.name !== STATE_READ.name) return answer;
  const state = answer as Partial<State>;
  if (state.entries === undefined || state.entries.length <= ENTRIES_PER_TURN) return answer;
  reply.type('application/json; charset=utf-8');
  return Readable.from(piecesOf(state.entries, state.nextPage), { objectMode: false });
}

async function* piecesOf(entries: State['entries'], nextPage: string | undefined): AsyncGenerator<string, void> {
  for (let at = 0; at < entries.length; at += ENTRIES_PER_TURN) {
    yield (at === 0 ? '{"entries":[' : ',') + JSON.stringify(entries.slice(at, at + ENTRIES_PER_TURN)).slice(1, -1);
    await nextTurn();
  }
  yield nextPage === undefined ? ']}' : `],"nextPage":${JSON.stringify(nextPage)}}`;
}
