import { ALARMS, type AlarmName } from '../../src/runtime/operations/watch/alarm-kinds.js';
import { settingFacts } from '../../src/settings/reference.js';
import { keysOf } from '../../src/telemetry/metrics/slots.js';

/* docs/alarms.md, made from the broker's own texts by `npm run docs`. */

const HEAD = `# Alarms

<!-- Made from src/runtime/operations/watch/alarm-kinds.ts by \`npm run docs\`: change it there. -->

The broker raises an alarm when a problem has lasted for 10 seconds (\`alarms.hold\`), and resolves it when the problem has been gone for as
long. \`memory-short\`, \`shard-restarted\`, \`journal-damaged\` and \`connector-gap\` are raised at once and stay for 10 minutes
(\`alarms.event_stays\`).

In a cluster, each node raises the alarms about lanes and nodes by what it sees, and never before 8 seconds have passed, so that an election
raises none. The list of alarms on any node has those of all nodes.

Alarms appear in the dashboard, in the log (\`alarm.activated\`), in the metric \`robustmq_alarms_active\` and under \`$SYS\`.
[Monitoring](monitoring.md#alarms) shows how to list them and how to be notified.

| Alarm | Meaning | What to do | Threshold |
| --- | --- | --- | --- |
`;

const THRESHOLDS: Readonly<Partial<Record<AlarmName, string>>> = {
  'disk-filling': 'alarms.disk_full_within',
  'disk-low': 'alarms.disk_free_low',
  'disk-full': 'journal.free_space_min',
  'high-memory': 'alarms.memory_high',
  'high-cpu': 'alarms.cpu_high',
  'connections-high': 'alarms.connections_high',
  'limit-near': 'alarms.limit_high',
  'connector-unavailable': 'alarms.connector_unavailable_for',
  'certificate-expiring': 'alarms.certificate_expires_within',
};

export function alarmsPage(): string {
  const facts = settingFacts();
  const rows = keysOf(ALARMS).map((name) => {
    const fact = facts.find(({ path }) => path === THRESHOLDS[name]);
    const threshold = fact === undefined ? '' : `\`${fact.path} = ${fact.defaults[0]}\``;
    return `| \`${name}\` | ${ALARMS[name].summary} | ${ALARMS[name].advice} | ${threshold} |\n`;
  });
  return `${HEAD}${rows.join('')}`;
}
