import { DROP, DROP_REASONS } from '../../../telemetry/metrics/drops.js';
import { COUNT, keysOf, PACKET_TYPES, QOS_LEVELS } from '../../../telemetry/metrics/slots.js';
import { COUNTER } from '../../../transport/ports.js';

/*
  What the node says of itself under `$SYS`, twice, because people know two sets of names:

    $SYS/brokers/<node>/...   as EMQX has it
    $SYS/broker/...           as Mosquitto has it

  Everything is counted by the shards; here it is only added up and named.
*/

/** Counts of all shards together. */
export interface NodeFigures {
  readonly node: string;
  readonly version: string;
  readonly uptimeMs: number;
  readonly nowMs: number;
  readonly connections: number;
  /** The resident memory of the process, and the most that it has had. */
  readonly memoryBytes: number;
  readonly memoryBytesMax: number;
  /** Broker counts, by COUNT. */
  readonly counts: Float64Array;
  /** Transport counts, by COUNTER. */
  readonly transport: Float64Array;
}

/** The highest that was seen, by name. */
export type Peaks = ReadonlyMap<StatName, number>;

export type StatName = 'connections' | 'sessions' | 'subscriptions' | 'retained';

/** MQTT 5.0 §2.1.2, what clients send. */
const PACKETS = {
  ...{ connect: 1, 'publish/received': 3, 'puback/received': 4, 'pubrec/received': 5, 'pubrel/received': 6, 'pubcomp/received': 7 },
  ...{ subscribe: 8, unsubscribe: 10, pingreq: 12, 'disconnect/received': 14, 'auth/received': 15 },
} as const;

export function statsOf({ connections, counts }: NodeFigures): Readonly<Record<StatName, number>> {
  return {
    connections,
    sessions: counts[COUNT.sessions],
    subscriptions: counts[COUNT.subscriptions],
    retained: counts[COUNT.retained],
  };
}

type Load = 'connections' | 'sockets' | 'publish/dropped' | `${'messages' | 'publish' | 'bytes'}/${'received' | 'sent'}`;

/** The counters that have load averages, by Mosquitto's names for those. */
export function totalsOf({ counts, transport }: NodeFigures): Readonly<Record<Load, number>> {
  return {
    'messages/received': transport[COUNTER.framesIn],
    'messages/sent': transport[COUNTER.framesOut],
    'publish/received': sumOf(counts, COUNT.messagesReceived, QOS_LEVELS),
    'publish/sent': sumOf(counts, COUNT.messagesTaken, QOS_LEVELS),
    'publish/dropped': keysOf(DROP).reduce((sum, name) => sum + counts[DROP[name]], transport[COUNTER.droppedQos0]),
    'bytes/received': transport[COUNTER.bytesIn],
    'bytes/sent': transport[COUNTER.bytesOut],
    sockets: counts[COUNT.connectionsAccepted],
    connections: counts[COUNT.packetsReceived + PACKETS.connect],
  };
}

/** Topics and texts. @param loads see `LoadAverages`. */
export function systemValues(
  figures: NodeFigures,
  peaks: Peaks,
  loads: ReadonlyMap<string, number>,
): readonly { readonly topic: string; readonly text: string }[] {
  const { node, version, uptimeMs, nowMs, counts, transport } = figures;
  const values: { topic: string; text: string }[] = [];
  const say = (topic: string, value: number | string): void => {
    values.push({ topic, text: String(value) });
  };
  const stats = statsOf(figures);
  const uptimeSeconds = Math.floor(uptimeMs / 1000);
  const { 'publish/received': received, 'publish/sent': sent, 'publish/dropped': dropped } = totalsOf(figures);

  const root = `$SYS/brokers/${node}`;
  say('$SYS/brokers', node);
  say(`${root}/version`, version);
  say(`${root}/uptime`, uptimeSeconds);
  say(`${root}/datetime`, new Date(nowMs).toISOString());
  say(`${root}/sysdescr`, 'RobustMQ');
  for (const name of keysOf(stats)) {
    say(`${root}/stats/${name}/count`, stats[name]);
    say(`${root}/stats/${name}/max`, Math.max(stats[name], peaks.get(name) ?? 0));
  }
  say(`${root}/metrics/bytes/received`, transport[COUNTER.bytesIn]);
  say(`${root}/metrics/bytes/sent`, transport[COUNTER.bytesOut]);
  say(`${root}/metrics/messages/received`, received);
  say(`${root}/metrics/messages/sent`, sent);
  for (let qos = 0; qos < QOS_LEVELS; qos += 1) {
    say(`${root}/metrics/messages/qos${qos}/received`, counts[COUNT.messagesReceived + qos]);
    say(`${root}/metrics/messages/qos${qos}/sent`, counts[COUNT.messagesTaken + qos]);
  }
  say(`${root}/metrics/messages/retained`, stats.retained);
  say(`${root}/metrics/messages/delayed`, counts[COUNT.delayedTaken]);
  say(`${root}/metrics/messages/dropped`, dropped);
  for (const name of keysOf(DROP)) {
    const own = name === 'congested' ? transport[COUNTER.droppedQos0] : 0;
    say(`${root}/metrics/messages/dropped/${DROP_REASONS[name].reason}`, counts[DROP[name]] + own);
  }
  say(`${root}/metrics/packets/received`, sumOf(counts, COUNT.packetsReceived, PACKET_TYPES));
  say(`${root}/metrics/packets/sent`, transport[COUNTER.framesOut]);
  for (const name of keysOf(PACKETS)) say(`${root}/metrics/packets/${name}`, counts[COUNT.packetsReceived + PACKETS[name]]);
  for (const [name, value] of Object.entries(mosquittoValues(figures, peaks))) say(`$SYS/broker/${name}`, value);
  for (const [name, perMinute] of loads) say(`$SYS/broker/load/${name}`, perMinute.toFixed(2));
  return values;
}

function mosquittoValues(figures: NodeFigures, peaks: Peaks): Readonly<Record<string, number | string>> {
  const { version, uptimeMs, nowMs, counts } = figures;
  const { connections, sessions, subscriptions, retained } = statsOf(figures);
  const totals = totalsOf(figures);
  const disconnected = Math.max(0, sessions - connections);
  return {
    version: `RobustMQ version ${version}`,
    timestamp: new Date(nowMs - uptimeMs).toISOString(),
    uptime: `${Math.floor(uptimeMs / 1000)} seconds`,
    'clients/connected': connections,
    'clients/active': connections,
    'clients/disconnected': disconnected,
    'clients/inactive': disconnected,
    'clients/total': Math.max(sessions, connections),
    'clients/maximum': Math.max(connections, peaks.get('connections') ?? 0),
    'clients/expired': counts[COUNT.sessionsExpired],
    'bytes/received': totals['bytes/received'],
    'bytes/sent': totals['bytes/sent'],
    'messages/received': totals['messages/received'],
    'messages/sent': totals['messages/sent'],
    'messages/stored': counts[COUNT.storedRecords],
    'store/messages/count': counts[COUNT.storedRecords],
    'store/messages/bytes': counts[COUNT.storedBytes],
    'publish/messages/received': totals['publish/received'],
    'publish/messages/sent': totals['publish/sent'],
    'publish/messages/dropped': totals['publish/dropped'],
    'publish/bytes/received': counts[COUNT.payloadBytesReceived],
    'publish/bytes/sent': counts[COUNT.payloadBytesSent],
    'subscriptions/count': subscriptions - counts[COUNT.sharedSubscriptions],
    'shared_subscriptions/count': counts[COUNT.sharedSubscriptions],
    'retained messages/count': retained,
    'heap/current': figures.memoryBytes,
    'heap/maximum': Math.max(figures.memoryBytes, figures.memoryBytesMax),
  };
}

function sumOf(counts: Float64Array, first: number, length: number): number {
  let sum = 0;
  for (let i = first; i < first + length; i += 1) sum += counts[i];
  return sum;
}
