import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { hasLongList, jsonPieces } from '../../base/json-pieces.js';
import type { AnyQuestion } from '../questions/question.js';
import { STATE_READ } from '../questions/state.js';

/**
 * Returns what a route sends for an answer. A large state becomes a stream of the same JSON text, because serialising it at once would hold
 * up the main thread. The state has been read completely by then, so a failure to read it still gets its own status code.
 */
export function bodyOf(question: AnyQuestion, answer: object, reply: FastifyReply): object {
  if (question.name !== STATE_READ.name || !hasLongList(answer)) return answer;
  reply.type('application/json; charset=utf-8');
  return Readable.from(jsonPieces(answer), { objectMode: false });
}
