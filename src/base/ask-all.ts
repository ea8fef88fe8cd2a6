/** Asks each target, and calls `done` when all have called `settle`. Without targets it is called at once. */
export function askAll<Target>(targets: readonly Target[], ask: (target: Target, settle: () => void) => void, done: () => void): void {
  let open = targets.length + 1;
  const settle = (): void => {
    open -= 1;
    if (open === 0) done();
  };
  for (const target of targets) ask(target, settle);
  settle();
}
