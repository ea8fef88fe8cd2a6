import { whenTurnAllows } from '../../broker/core/turn-budget.js';
import type { KafkaConnection } from './connection.js';
import type { Exchange } from './route.js';
import { RESPONSE_ELEMENTS_MAX } from './wire/budget.js';
import type { Draft, Fields } from './wire/fields.js';

/*
  A request of many elements is decoded, served and answered in separate turns. If its elements are independent of each other, it is also served in
  pieces, one after another, and their responses are merged. Routes see ordinary small requests.

    topics: [a, b, c: [0 ... 1200], d]  -->  [a, b]   [c: [0 ... 511]]   [c: [512 ... 1023]]   [c: [1024 ... 1200]]   [d]
                                                                         depth 1               depth 1
*/

const PIECE_ELEMENTS_MAX = 512;

type Structure = Readonly<Record<string, unknown>>;
type Response = Draft<Fields>;
type Serve = (request: object, exchange: Exchange<Response>) => void;

interface Piece {
  readonly request: Structure;
  /** The number of nested lists whose first element continues the last element of the piece before. */
  readonly depth: number;
}

/** Later requests of the connection wait until the route has this one. The request must hold no views of its frame. */
export function serveLarge(connection: KafkaConnection, request: object, exchange: Exchange<Response>, serve: Serve): void {
  const { broker } = exchange.kafka;
  const answer = (response: Response): void => whenTurnAllows(broker, () => exchange.answer(response));
  connection.hold();
  whenTurnAllows(broker, () => {
    serve(request, { ...exchange, answer, isKept: true, isLarge: true });
    connection.release();
  });
}

/** Like `serveLarge`, for a request that can be divided. @param onExcess the merged response is over its budget. */
export function serveInPieces(
  connection: KafkaConnection,
  request: object,
  exchange: Exchange<Response>,
  serve: Serve,
  onExcess: (reason: string) => void,
): void {
  const { broker } = exchange.kafka;
  const pieces = piecesOf(request as Structure);
  let merged: Structure | null = null;
  let elements = 0;
  const serveNext = (): void => {
    if (connection.isClosing && !connection.isGone) return;
    const { value: piece } = pieces.next();
    if (piece === undefined) {
      exchange.answer(merged as Response);
      connection.release();
      return;
    }
    const answer = (response: Response): void => {
      elements += elementsOf(response);
      merged = merge(merged, response, piece.depth);
      if (elements > RESPONSE_ELEMENTS_MAX) onExcess('the response has too many elements');
      else broker.later(serveNext);
    };
    serve(piece.request, { ...exchange, answer, isKept: true });
  };
  connection.hold();
  broker.later(serveNext);
}

/** Divides the one list that a structure of a divisible request has. There is at least one piece. */
function* piecesOf(structure: Structure): Generator<Piece, undefined> {
  const [name, list] = Object.entries(structure).find(([, value]) => Array.isArray(value) && value.length > 0) ?? [];
  if (name === undefined || !Array.isArray(list)) {
    yield { request: structure, depth: 0 };
    return;
  }
  let gathered: unknown[] = [];
  let elements = 0;
  for (const element of list) {
    const size = 1 + elementsOf(element);
    if (gathered.length > 0 && elements + size > PIECE_ELEMENTS_MAX) {
      yield { request: { ...structure, [name]: gathered }, depth: 0 };
      gathered = [];
      elements = 0;
    }
    if (size <= PIECE_ELEMENTS_MAX) {
      gathered.push(element);
      elements += size;
      continue;
    }
    let isFirst = true;
    for (const { request, depth } of piecesOf(element)) {
      yield { request: { ...structure, [name]: [request] }, depth: isFirst ? 0 : depth + 1 };
      isFirst = false;
    }
  }
  if (gathered.length > 0) yield { request: { ...structure, [name]: gathered }, depth: 0 };
}

/** The elements of all lists in a value. */
function elementsOf(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 0;
  let count = Array.isArray(value) ? value.length : 0;
  for (const part of Object.values(value)) count += elementsOf(part);
  return count;
}

/** Lists that `merge` made, and may append to. A route's own lists may be shared. */
const mergedLists = new WeakSet<unknown[]>();

/** Appends the lists of `next` to those of `before`. Of other fields the first value stays, but an error replaces success. */
function merge(before: Structure | null, next: Structure, depth: number): Structure {
  if (before === null) return next;
  const merged = before.errorCode === 0 && next.errorCode !== 0 ? { ...next } : { ...before };
  for (const [name, known] of Object.entries(before)) {
    const more = next[name];
    if (!Array.isArray(known) || !Array.isArray(more)) continue;
    const list = mergedLists.has(known) ? known : [...known];
    mergedLists.add(list);
    const continues = depth > 0 && list.length > 0;
    for (const [at, element] of more.entries()) list.push(continues && at === 0 ? merge(list.pop(), element, depth - 1) : element);
    merged[name] = list;
  }
  return merged;
}
