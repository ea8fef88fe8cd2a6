/** The answer to a producer waits for one thing more, until what is returned is called. */
export type AwaitMore = () => () => void;

/** `done` when `end` was called, and all that is awaited has come. */
export function awaitAll(done: () => void): { readonly awaitMore: AwaitMore; readonly end: () => void } {
  let open = 1;
  const end = (): void => {
    open -= 1;
    if (open === 0) done();
  };
  const awaitMore = (): (() => void) => {
    open += 1;
    return end;
  };
  return { awaitMore, end };
}
