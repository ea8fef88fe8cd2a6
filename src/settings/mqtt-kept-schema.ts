import * as z from 'zod';
import { count, DAY, duration, MIB, size } from './forms.js';

/* Settings of what MQTT keeps in the journal beside sessions: delayed and retained messages. They stand in the section `mqtt`. */

const YEARS_10 = 3650 * DAY;

export const MQTT_KEPT = {
  exclusive_subscriptions: z.boolean().default(true).describe('Allow $exclusive/... subscriptions, which one session at a time can have'),
  replays_max: count(8, 0, 1000, '$replay/... subscriptions that one connection may have; 0: none, and no $latest/... either'),
  last_values_bytes: size(
    256 * MIB,
    MIB,
    2 ** 40,
    'Memory of each shard for the topics of $replay/last and $latest, which take about 500 bytes each; beyond it, silent topics are left out',
  ),
  latest_bytes: size(
    64 * MIB,
    MIB,
    2 ** 40,
    'Memory of each shard for $latest/... subscriptions, 400 bytes and one message for each topic; beyond it, silent topics are left out',
  ),
  delayed_messages_max: count(1_000_000, 0, 2 ** 30, 'Delayed messages that may wait on the node or in the cluster; 0: none'),
  delayed_max: duration(49 * DAY, 0, YEARS_10, 'Longest delay of a $delayed/... message'),
  retained_bytes_max: size(0, 0, 2 ** 50, 'Total size of the retained messages of the node or cluster; 0: no limit'),
  retained_payload_bytes_max: size(0, 0, 2 ** 32, 'Largest payload that is retained; 0: no limit'),
  retained_report_excess: z
    .boolean()
    .default(true)
    .describe('Answer an MQTT 5 publish with Quota exceeded (0x97) if a limit keeps it from being retained; it is delivered all the same'),
  retained_expiry: duration(0, 0, YEARS_10, 'Age at which retained messages are deleted, unless they expire earlier; 0: never'),
  retained_collect_rate: count(
    2500,
    0,
    2 ** 30,
    'Retained publishes per second on a shard from which it collects them for 300 ms, and stores only the last of each topic; 0: never',
  ),
};
