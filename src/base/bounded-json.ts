/*
  `JSON.parse` accepts any nesting, but `JSON.stringify`, structured cloning and validators recurse, and overflow the stack on the result.
  Requests are therefore measured before they are parsed.
*/

/** Leaves room for a request that wraps a payload of the greatest depth that exact-json.ts accepts. */
export const REQUEST_DEPTH_MAX = 256;

class JsonTooDeep extends SyntaxError {
  constructor() {
    super(`nested more than ${REQUEST_DEPTH_MAX} levels deep`);
  }
}

/** @throws SyntaxError, which is a JsonTooDeep if the text exceeds the limit. */
export function parseBoundedJson(text: string): unknown {
  if (isNestedTooDeeply(text)) throw new JsonTooDeep();
  return JSON.parse(text);
}

export function isNestedTooDeeply(json: string): boolean {
  let depth = 0;
  let isInString = false;
  for (let at = 0; at < json.length && depth <= REQUEST_DEPTH_MAX; at += 1) {
    const character = json[at];
    if (character === '\\') at += 1;
    else if (character === '"') isInString = !isInString;
    else if (isInString) continue;
    else if (character === '[' || character === '{') depth += 1;
    else if (character === ']' || character === '}') depth -= 1;
  }
  return depth > REQUEST_DEPTH_MAX;
}

/** Says why `parseBoundedJson` failed, in words that follow "is". It never quotes the text, which may hold a secret. */
export function faultOfParsing(error: unknown): string {
  return error instanceof JsonTooDeep ? error.message : 'not valid JSON';
}
