import { readFileSync } from 'node:fs';
import { EMQX_EXPORT, lines, passwordFile, writeFiles } from '../launcher/ctl/import/folders.js';

/** Writes the files that a reader of docs/moving.md brings along. */
export function writeFilesOfOldBrokers(folder: string): void {
  const queue = { name: 'orders', vhost: '/', durable: true, auto_delete: false, arguments: {} };
  writeFiles(folder, {
    'mosquitto/mosquitto.conf': lines('listener 1883 127.0.0.1', 'password_file passwd', 'acl_file acl'),
    'mosquitto/passwd': passwordFile({ sensor: 'secret' }),
    'mosquitto/acl': lines('pattern devices/%u/#'),
    'emqx-export.tar.gz': readFileSync(EMQX_EXPORT),
    'emqx/emqx.conf': lines('node.data_dir = "data"'),
    'definitions.json': JSON.stringify({ vhosts: [{ name: '/' }], queues: [queue] }),
  });
}
