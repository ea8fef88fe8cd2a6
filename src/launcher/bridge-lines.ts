import * as z from 'zod';

/** The part of the node's own report that is shown. */
const REPORT = z.object({
  shards: z.array(
    z.object({
      bridges: z
        .array(
          z.object({
            ...{ name: z.string(), state: z.string(), lastFault: z.string(), lastDropped: z.string() },
            ...{ sent: z.number(), received: z.number(), held: z.number(), dropped: z.record(z.string(), z.number()) },
          }),
        )
        .default([]),
    }),
  ),
});

/** Drops that nobody misses: it was there before. */
const HARMLESS = 'loop';

/** A line or two for each bridge, as `robust-server status` has them. */
export function bridgeLines(node: unknown): readonly string[] {
  const { data } = REPORT.safeParse(node);
  return (data?.shards ?? []).flatMap(({ bridges }) =>
    bridges.map(({ name, state, lastFault, lastDropped, sent, received, held, dropped }) => {
      const lost = Object.entries(dropped).reduce((sum, [why, count]) => sum + (why === HARMLESS ? 0 : count), 0);
      const parts = [
        `${name}  ${state}, ${sent} out, ${received} in`,
        ...(held === 0 ? [] : [`${held} held for retry`]),
        ...(lost === 0 ? [] : [`${lost} dropped`]),
      ];
      const words = [...(state === 'running' || lastFault === '' ? [] : [lastFault]), ...(lastDropped === '' ? [] : [lastDropped])];
      return [parts.join(', '), ...words.map((sentence) => `  ${sentence}`)].join('\n');
    }),
  );
}
