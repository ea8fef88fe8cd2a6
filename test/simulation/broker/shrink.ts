import { isFault, type Plan, type Step } from './plan.js';

/**
 * Removes steps from a plan as long as it still fails: first whole kinds of steps and whole clients, then ever smaller stretches.
 * @param playsMax bounds the work; the result is then not the smallest.
 */
export async function shrink(plan: Plan, fails: (plan: Plan) => Promise<boolean>, playsMax: number): Promise<Plan> {
  let { steps } = plan;
  let plays = 0;
  const tryWithout = async (isRemoved: (step: Step) => boolean): Promise<void> => {
    const rest = steps.filter((step) => !isRemoved(step));
    if (rest.length === steps.length || plays >= playsMax) return;
    plays += 1;
    if (await fails({ ...plan, steps: rest })) steps = rest;
  };
  const tryStretches = async (candidates: () => readonly Step[], sizeMin: number): Promise<void> => {
    for (let size = Math.ceil(candidates().length / 2); size >= sizeMin; size = size === 1 ? 0 : Math.ceil(size / 2)) {
      const all = candidates();
      // From the end: what comes after the failure changes nothing before it.
      for (let to = all.length; to > 0; to -= size) await tryWithout((step) => all.slice(Math.max(0, to - size), to).includes(step));
    }
  };
  await tryStretches(() => steps, Math.max(1, Math.floor(steps.length / 8)));
  for (const kind of new Set(steps.map((step) => step.kind))) await tryWithout((step) => step.kind === kind);
  for (const client of new Set(steps.map(clientOf))) if (client !== null) await tryWithout((step) => clientOf(step) === client);
  await tryStretches(() => steps.filter(({ kind }) => isFault(kind)), 1);
  for (let before = Number.POSITIVE_INFINITY; steps.length < before;) {
    before = steps.length;
    await tryStretches(() => steps, 1);
  }
  return { ...plan, steps };
}

function clientOf(step: Step): string | null {
  return 'client' in step ? step.client : null;
}
