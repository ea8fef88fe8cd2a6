import { setImmediate as nextTurn } from 'node:timers/promises';

const ITEMS_PER_TURN = 1000;

/** Whether the value is an object with a list that would hold up its thread if it were serialised at once. */
export function hasLongList(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && Object.values(value).some(isLongList);
}

/** Yields the text of `JSON.stringify` for a plain object. Fields that are long lists take several turns, and must not change meanwhile. */
export async function* jsonPieces(object: object): AsyncGenerator<string, void> {
  const fields = Object.entries(object).filter(([, value]) => value !== undefined);
  yield '{';
  for (const [index, [name, value]] of fields.entries()) {
    yield `${index === 0 ? '' : ','}${JSON.stringify(name)}:`;
    if (isLongList(value)) yield* listPieces(value);
    else yield JSON.stringify(value);
  }
  yield '}';
}

async function* listPieces(list: readonly unknown[]): AsyncGenerator<string, void> {
  for (let at = 0; at < list.length; at += ITEMS_PER_TURN) {
    yield (at === 0 ? '[' : ',') + JSON.stringify(list.slice(at, at + ITEMS_PER_TURN)).slice(1, -1);
    await nextTurn();
  }
  yield ']';
}

function isLongList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value) && value.length > ITEMS_PER_TURN;
}
