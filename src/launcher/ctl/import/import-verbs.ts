import { Option } from 'commander';
import { tenant, type Verb, type VerbGroup, verb } from '../verb.js';
import { type ImportFlags, runImport } from './run-import.js';

/* The translators are loaded on demand, so that other commands start without them. */

function importOptions(): Option[] {
  return [
    new Option('--dry-run', 'list what maps, what differs and what is lost, and change nothing; needs no running broker'),
    new Option('--allow-wider', 'import even if clients may be able to do more than on the old broker'),
    new Option('--replace', 'overwrite what exists, and delete users and rules of an earlier import that the files no longer have'),
    tenant(),
  ];
}

const MOSQUITTO: Verb = verb<ImportFlags>({
  verb: 'mosquitto',
  summary: "Import Mosquitto's settings, passwords, access rules and bridges",
  description:
    'Import mosquitto.conf and the files that it names. The argument is its directory, or the file itself. Users and access rules go ' +
    'into the running broker. Listeners, limits and bridges go into a new settings file, with which you then restart the broker',
  args: ['<directory>'],
  options: [new Option('--settings <file>', 'settings file to write').default('imported.toml'), ...importOptions()],
  examples: [
    'import mosquitto /etc/mosquitto --dry-run',
    'import mosquitto /etc/mosquitto --settings server.toml',
    'import mosquitto copy/plant.conf --tenant plant --replace -o json',
  ],
  run: async (call, [path], flags) => {
    const { planMosquitto } = await import('./mosquitto/mosquitto-plan.js');
    return await runImport(call, planMosquitto(path, flags.tenant), flags);
  },
});

const EMQX: Verb = verb<ImportFlags & { readonly etc?: string }>({
  verb: 'emqx',
  summary: 'Import users with their password hashes, access rules and bans from an export of EMQX',
  description:
    'Import users with their password hashes, access rules and bans from the archive that `emqx ctl data export` writes (EMQX 5.1 and ' +
    'later), packed or unpacked. The archive lacks the settings that were made in files, so pass --etc as well',
  args: ['<archive>'],
  options: [new Option('--etc <directory>', "EMQX's directory with emqx.conf, base.hocon and acl.conf"), ...importOptions()],
  examples: [
    'import emqx emqx-export.tar.gz --etc /etc/emqx --dry-run',
    'import emqx emqx-export.tar.gz --etc /etc/emqx',
    'import emqx emqx-export.tar.gz --tenant plant --replace -o json',
  ],
  run: async (call, [path], flags) => {
    const { planEmqx } = await import('./emqx/emqx-plan.js');
    return await runImport(call, await planEmqx(path, flags.etc ?? null, flags.tenant, Date.now()), flags);
  },
});

export const IMPORT: VerbGroup = {
  topic: 'import',
  summary: 'Move in from Mosquitto or EMQX; for RabbitMQ, see amqp import',
  verbs: [MOSQUITTO, EMQX],
};
