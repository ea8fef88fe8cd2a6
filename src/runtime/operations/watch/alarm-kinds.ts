/* The alarms that a node can raise. The API, the dashboard and docs/alarms.md show these texts; commands and settings are in backticks. */

export type AlarmName =
  | 'publishes-refused'
  | 'disk-filling'
  | 'disk-low'
  | 'disk-full'
  | 'journal-damaged'
  | 'overload-shedding'
  | 'memory-short'
  | 'high-memory'
  | 'high-cpu'
  | 'connections-high'
  | 'limit-near'
  | 'descriptors-short'
  | 'certificate-expiring'
  | 'encryption-key-missing'
  | 'restore-paused'
  | 'authentication-source-down'
  | 'shard-restarted'
  | 'store-failing'
  | 'store-foreign'
  | 'store-not-configured'
  | 'object-unreadable'
  | 'upload-lagging'
  | 'checkpoint-failing'
  | 'connector-unavailable'
  | 'connector-misconfigured'
  | 'connector-dead-letters'
  | 'connector-gap'
  | 'lane-no-leader'
  | 'lane-under-replicated'
  | 'copy-stalled'
  | 'node-disk-full'
  | 'node-disk-slow'
  | 'node-clock-wrong'
  | 'node-unreachable';

export interface AlarmKind {
  /** What the alarm means, in one sentence. */
  readonly summary: string;
  /** What the operator should do. */
  readonly advice: string;
}

export const ALARMS: Readonly<Record<AlarmName, AlarmKind>> = {
  'publishes-refused': {
    summary: 'More than half of the publishes over one protocol are refused; for Kafka, Produce requests count.',
    advice:
      'Look at the drops by reason, and run `robust-ctl explain` for an affected client. ' +
      'If an access rule or a quota has just changed, `robust-ctl audit tail` shows the change.',
  },
  'disk-filling': {
    summary: 'At the current rate, the disk of the data directory will be full soon.',
    advice: 'Find the largest streams with `robust-ctl stream list` and shorten their retention, or enlarge the disk.',
  },
  'disk-low': {
    summary: 'The disk of the data directory is nearly full.',
    advice: 'Lower the size limits of the largest streams, delete streams that you no longer need, or enlarge the disk.',
  },
  'disk-full': {
    summary: 'The disk of the data directory is full, so publishes that must be stored are refused.',
    advice:
      'Free space or enlarge the disk; the broker resumes by itself. ' +
      'Delete streams or shorten their retention, but never delete files in the data directory.',
  },
  'journal-damaged': {
    summary: 'A file of the journal or of the catalogue on this node was found damaged or missing.',
    advice:
      'Check the disk and the kernel log. A cluster of three or more nodes repairs a lane by itself once the other copies are in sync; ' +
      'replace a node whose catalogue is damaged. If the log has `lane.waiting`, follow that line. ' +
      'Stop a single node, run `robust-ctl journal verify`, and restore a backup if needed.',
  },
  'overload-shedding': {
    summary: 'A shard is overloaded. It refuses new connections first, then drops QoS 0 messages, then slows publishers down.',
    advice:
      'If the cause is memory, add memory and raise `mqtt.overload.memory_max` if you have set it. ' +
      'If it is CPU, find the busiest clients and limit them in `[mqtt.limits]`, or add cores.',
  },
  'memory-short': {
    summary: 'Memory for client buffers is short, so clients that have stopped reading lose messages or are disconnected.',
    advice: 'Find the clients with the longest queues and fix or disconnect them, or raise `mqtt.overload.memory_max`.',
  },
  'high-memory': {
    summary: 'The broker uses most of the memory of its machine or container.',
    advice: 'Check whether connections, sessions or retained messages have grown. Limit them with tenant quotas, or add memory.',
  },
  'high-cpu': {
    summary: 'The broker uses most of the CPU of its machine or container.',
    advice: 'Find the busiest clients and limit them in `[mqtt.limits]`, or add cores.',
  },
  'connections-high': {
    summary: 'The number of connections is close to `mqtt.connections_max`.',
    advice: 'Look for a client that opens connections without closing them, or raise `mqtt.connections_max` and reload.',
  },
  'limit-near': {
    summary:
      'A limit of retained, delayed or kept messages, streams or partitions, or a quota of a tenant, is nearly used up. Only the 100 fullest are reported.',
    advice: 'Raise the setting and reload, raise the quota with `robust-ctl tenant set`, or delete what you no longer need.',
  },
  'descriptors-short': {
    summary: 'The process has no file descriptors left, so it accepts no new connections.',
    advice: 'Raise the limit of open files (`LimitNOFILE` in systemd, `--ulimit nofile` in Docker) and restart the broker.',
  },
  'certificate-expiring': {
    summary: 'A certificate or a certificate revocation list expires soon, or is not valid now.',
    advice: 'Replace the files and run `robust-server reload`. Open connections are not interrupted.',
  },
  'encryption-key-missing': {
    summary: 'This node lacks the key of some stored secrets, or does not use the key of its settings because another node lacks it.',
    advice:
      'Run `robust-ctl secret status` to see which key is missing on which node. ' +
      'Copy a generated key to `data_path/secrets/encryption-key`, or add your own to `encryption.key` and reload. ' +
      'If the key is lost, set the secrets that `robust-server check` names again. ' +
      'Do not restart a node that has the key only in memory. ' +
      'Without the key, connectors with such a secret wait, and RocketMQ users with one cannot log in.',
  },
  'restore-paused': {
    summary: 'Connectors or bridges are paused, because this broker was restored. Their messages wait.',
    advice: 'Make sure that the original broker has stopped, and run `robust-ctl node resume`. Leave them paused in a trial restore.',
  },
  'authentication-source-down': {
    summary: 'An authentication source does not answer, so its users may be unable to connect.',
    advice: 'Run `robust-ctl node sources` to see the last error, then check the server of that source and the network path to it.',
  },
  'shard-restarted': {
    summary: 'A shard thread crashed or hung and was replaced. Its clients had to reconnect.',
    advice: 'The log has the cause. Unless it is lack of memory, this is a bug: please report it with those log lines.',
  },
  'store-failing': {
    summary: 'Requests to the remote store fail or take more than 10 seconds. Uploads and readers of evicted records wait.',
    advice:
      'The message names the fault. Run `robust-ctl storage probe`, and check the store, the network path and the credentials. ' +
      'Work resumes by itself, but the disk fills meanwhile.',
  },
  'store-foreign': {
    summary:
      'The remote store belongs to another cluster or to a copy of this one, or most other nodes use another store. This node uploads nothing.',
    advice:
      'Set `storage.remote.url` to a place that all nodes share and no other cluster uses, and restart. ' +
      'If this cluster replaces the other for good, as after `robust-ctl cluster begin-anew`, add the object that the message describes.',
  },
  'store-not-configured': {
    summary: 'Streams are tiered or have records in a remote store, but this node has none. Readers of evicted records wait.',
    advice: 'Set `storage.remote.url` to the same value on every node, and restart.',
  },
  'object-unreadable': {
    summary: 'An object in the remote store is missing or damaged. Readers that need its records wait.',
    advice:
      'Put the object back from a backup or an earlier version, and look for a lifecycle rule that deletes objects. ' +
      '`robust-ctl storage verify` checks all of them. The alarm also ends when the object has not been asked for in 10 minutes.',
  },
  'upload-lagging': {
    summary: 'Records wait for their upload much longer than `storage.remote.upload_interval`, or arrive faster than they are uploaded.',
    advice: 'Run `robust-ctl storage status`, and check the bandwidth to the store. Records stay on the disk until they are uploaded.',
  },
  'checkpoint-failing': {
    summary: 'A checkpoint cannot be written to the remote store. A restore would lack what has changed since the last one.',
    advice: 'Run `robust-ctl storage status` for the reason. Expired objects stay in the store until checkpoints are written again.',
  },
  'connector-unavailable': {
    summary: 'The server of a sink or source is down or busy. Records wait, and the connector keeps trying.',
    advice:
      'Run `robust-ctl sink show` or `robust-ctl source show` for the last error, and check that server and the network path to it. ' +
      'Work resumes by itself, but the backlog of a sink takes disk space meanwhile.',
  },
  'connector-misconfigured': {
    summary: 'A sink or source cannot work with its setup, for example because of a wrong password or a missing table. Records wait.',
    advice:
      'Run `robust-ctl sink show` or `robust-ctl source show` for the last error. ' +
      'Correct the connector, its secret or its server; work then resumes by itself.',
  },
  'connector-dead-letters': {
    summary: 'Records of a sink or source were refused, and wait as dead letters.',
    advice: 'Read the reasons with `robust-ctl sink dead-letters`. Remove the cause and retry the dead letters, or discard them.',
  },
  'connector-gap': {
    summary: 'Records were deleted before a sink or source read them. It went on with the oldest record that was left.',
    advice: 'Run `robust-ctl sink show` or `robust-ctl source show` to see what is missing. Lengthen the retention of what it reads.',
  },
  'lane-no-leader': {
    summary: 'A lane of the cluster has no leader that this node can reach. Its partitions, sessions and queues are unavailable.',
    advice:
      'Run `robust-ctl cluster status` on several nodes. A lane needs a majority of its copies: ' +
      'start the nodes that are down, or repair the network between them.',
  },
  'lane-under-replicated': {
    summary: 'A lane has fewer copies in sync than it should have, so the loss of another node may make it unavailable.',
    advice:
      'Run `robust-ctl cluster groups`. Start a node that is down, and check the disk and network of one that stays behind. ' +
      'A copy that is being filled needs only time. Stop no other node until the alarm is resolved.',
  },
  'copy-stalled': {
    summary:
      'The copy of a lane does not catch up, because its node has no room for it, or because the lane is written faster than it is filled.',
    advice:
      'The message names the node and the cause. Free space on that node or enlarge its disk. ' +
      'For a slow fill, raise `cluster.copy_rate` there and run `robust-server reload`, or check its disk and network.',
  },
  'node-disk-full': {
    summary: 'A journal node has less free space than `journal.free_space_min`. Other nodes lead its lanes if they can.',
    advice: 'Free space on that node, enlarge its disk, or add a journal node. Its leads return by themselves.',
  },
  'node-disk-slow': {
    summary: 'The disk of a journal node does not keep up, while those of the other nodes do. Other nodes lead its lanes if they can.',
    advice: 'Check that disk, its limits and the other programs that use it. `robust-ctl cluster drain` moves the copies away too.',
  },
  'node-clock-wrong': {
    summary: 'The clock of a journal node differs from the others by more than 15 seconds. If a majority agrees, that node leads no lane.',
    advice: 'Synchronise the clocks of all nodes, for example with NTP. Then restart the node whose clock was wrong.',
  },
  'node-unreachable': {
    summary: 'This node has no link to another node of the cluster.',
    advice:
      'Start that node, or check the network path to it and its log. ' +
      'If it is lost for good, remove it with `robust-ctl cluster leave`, so that its copies are made again on the other nodes.',
  },
};

/** The alarms that describe the cluster. Each node raises them by what it sees. */
export const CLUSTER_ALARMS: ReadonlySet<string> = new Set<AlarmName>([
  'lane-no-leader',
  'lane-under-replicated',
  'copy-stalled',
  'node-disk-full',
  'node-disk-slow',
  'node-clock-wrong',
  'node-unreachable',
]);
