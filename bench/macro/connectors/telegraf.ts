import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import mqtt from 'mqtt';
import { FILTER } from './fleet.js';

/** Telegraf acknowledges a message after it has written the row, so the broker must allow this many in flight. */
export const UNDELIVERED_MAX = 20_000;

export interface TelegrafPlan {
  readonly program: string;
  readonly folder: string;
  readonly mqttUrl: string;
  readonly databaseUrl: string;
  /** It is also the client id. */
  readonly table: string;
}

/** Leaves a persistent session, in which the backlog waits for Telegraf. */
export async function createSession(mqttUrl: string, clientId: string): Promise<void> {
  const client = await mqtt.connectAsync(mqttUrl, { clientId, clean: false });
  await client.subscribeAsync(FILTER, { qos: 1 });
  await client.endAsync();
}

export async function startTelegraf({ program, folder, mqttUrl, databaseUrl, table }: TelegrafPlan): Promise<ChildProcess> {
  const file = join(folder, 'telegraf.conf');
  writeFileSync(
    file,
    `[agent]
metric_batch_size = 5000
metric_buffer_limit = 100000
flush_interval = "1s"
omit_hostname = true
skip_processors_after_aggregators = true

[[inputs.mqtt_consumer]]
servers = ["${mqttUrl.replace('mqtt:', 'tcp:')}"]
topics = ["${FILTER}"]
topic_tag = ""
qos = 1
persistent_session = true
client_id = "${table}"
max_undelivered_messages = ${UNDELIVERED_MAX}
name_override = "${table}"
data_format = "json"
tag_keys = ["device"]
json_time_key = "time"
json_time_format = "RFC3339"

[[outputs.postgresql]]
connection = "${databaseUrl}"
timestamp_column_type = "timestamp with time zone"
`,
  );
  const child = spawn(program, ['--config', file], { stdio: ['ignore', 'ignore', 'inherit'] });
  await once(child, 'spawn');
  return child;
}
