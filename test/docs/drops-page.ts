import { DROP_REASONS } from '../../src/telemetry/metrics/drops.js';

/* docs/dropped-messages.md, made from the reasons that the broker counts by `npm run docs`. */

const HEAD = `# Dropped messages

<!-- Made from src/telemetry/metrics/drops.ts by \`npm run docs\`: change it there. -->

Apart from [the cases below](#losses-that-are-not-counted), every message that does not arrive is counted in
\`robustmq_messages_dropped_total\` with one of these reasons. The overview of the
[dashboard](dashboard.md) shows them, and [\`explain\`](monitoring.md#why-did-a-message-not-arrive) finds the reason for one client.
A refused message counts each time that its client sends it. Sinks count their [dead letters](connectors/delivery.md) separately.

| Reason | What happened | Affects | Settings |
| --- | --- | --- | --- |
`;

const TAIL = `
A persistent session counts \`queue-full\`, \`expired\` and \`retention\` when it reads on or ends. These counts can be too high: after a
crash or a reconnect, and when several filters of a session match one message. \`session-ended\` includes messages that were sent and not
acknowledged, which the client may have got. \`in-doubt\` is an upper limit: a member that stays connected usually gets these messages.
\`session show\` and \`explain\` show each member the drops of its whole shared subscription. Those figures are kept in memory: they
fall when a shard restarts or a lane moves, and end with the subscription.

\`size-limit\` counts a record once for each consumer group of Kafka or RocketMQ whose committed offset has not passed it, whether or not
the group has members. It counts offsets, so it includes records that were read but not committed, transaction markers and compacted
records. A cluster counts from [feature level](upgrades.md) 13 on, and leaves out the groups whose coordinator is unreachable at that moment.

## Losses that are not counted

| Case | Cause | Why, and what shows it |
| --- | --- | --- |
| A client unsubscribes while messages wait for it, or is offline when a QoS 0 message is published | the protocol | MQTT does not owe it these messages. |
| A shard or process dies, and with it the clean sessions that it has | the protocol | Their clients lose the connection, and MQTT ends these sessions. Counters start again at 0 with the process. |
| A session ends while a lane is down or changes its leader, or while a shard or the remote store is silent for 20 seconds | the protocol | MQTT discards the messages of a session that ends. Those that cannot be read then are missing from \`session-ended\`. |
| A limit of age, compaction or a deletion passes a consumer group, or any retention passes a consumer without committed offsets, such as that of an AMQP stream | the protocol | A log keeps records by its own limits. The consumer's next read tells it that the log starts later. |
| A process dies and a stream has \`flush = "interval"\`, or a stream in memory loses its shard or leader | the user | The [stream](streams.md) was set to acknowledge what is not on the disk. |
| An operator or client purges or deletes an AMQP queue | the user | The answer has the number of messages. |
| A disk is damaged, or an operator recovers a lane from an old copy | hardware | An [alarm](alarms.md) or the command reports it. |
`;

export function dropsPage(): string {
  const rows = Object.values(DROP_REASONS).map(({ reason, of, sentence, settings }) => {
    const whose = of === 'publish' ? 'all receivers' : 'one receiver';
    return `| \`${reason}\` | ${sentence.charAt(0).toUpperCase()}${sentence.slice(1)} | ${whose} | ${settings.map((name) => `\`${name}\``).join(', ')} |\n`;
  });
  return `${HEAD}${rows.join('')}${TAIL}`;
}
