import { DROP_REASONS } from '../../src/telemetry/metrics/drops.js';

/* docs/dropped-messages.md, made from the reasons that the broker counts by `npm run docs`. */

const HEAD = `# Dropped messages

<!-- Made from src/telemetry/metrics/drops.ts by \`npm run docs\`: change it there. -->

Every message that does not arrive is counted in \`robustmq_messages_dropped_total\` with one of these reasons. The overview of the
[dashboard](dashboard.md) shows them, and [\`explain\`](monitoring.md#why-did-a-message-not-arrive) finds the reason for one client.
A refused message counts each time that its client sends it. Sinks count their [dead letters](connectors/delivery.md) separately.

| Reason | What happened | Affects | Settings |
| --- | --- | --- | --- |
`;

export function dropsPage(): string {
  const rows = Object.values(DROP_REASONS).map(({ reason, of, sentence, settings }) => {
    const whose = of === 'publish' ? 'all receivers' : 'one receiver';
    return `| \`${reason}\` | ${sentence.charAt(0).toUpperCase()}${sentence.slice(1)} | ${whose} | ${settings.map((name) => `\`${name}\``).join(', ')} |\n`;
  });
  return `${HEAD}${rows.join('')}`;
}
