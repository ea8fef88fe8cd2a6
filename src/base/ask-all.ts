/** Asks each target, and calls `done` when all have called `settle`. Without targets it is called at once. */
export function askAll<Target>(
  targets: Iterable<Target>,
  ask: (target: Target, settle: () => void, at: number) => void,
  done: () => void,
): void {
  let open = 1;
  const settle = (): void => {
    open -= 1;
    if (open === 0) done();
  };
  let at = 0;
  for (const target of targets) {
    open += 1;
    ask(target, settle, at);
    at += 1;
  }
  settle();
}

/** Starts each step, and calls `done` when all have called `settle`. */
export function awaitEach(steps: Iterable<(settle: () => void) => void>, done: () => void): void {
  askAll(steps, (step, settle) => step(settle), done);
}
