import { closeSync, writeFileSync } from 'node:fs';
import { Option } from 'commander';
import { leftOpenText } from '../../../admin/amqp/access-definitions.js';
import { exportDefinitions, type ImportReport, importDefinitions } from '../../../admin/amqp/definitions.js';
import { parseDefinitionsFile } from '../../../admin/amqp/definitions-file.js';
import type { Ask } from '../../../admin/amqp/route.js';
import { AMQP_EXCHANGE_SHOW } from '../../../admin/questions/amqp-routing.js';
import { SETTING_LIST } from '../../../admin/questions/node.js';
import { openPrivateFile } from '../../../base/durable-file.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { tenantOfVhost } from '../../../base/vhost-names.js';
import { EXIT } from '../../command-line.js';
import { json, printable } from '../columns.js';
import { fileText } from '../password-file.js';
import { type RunCall, type Verb, verb } from '../verb.js';

interface VhostFlag {
  readonly vhost?: string;
}

export function askOf({ node, terminal }: RunCall): Ask {
  return (question, ask) => {
    if (terminal.signal.aborted) throw new BrokerError('RMQ-1015', '(interrupted)', { cure: 'Run the command again; that is safe' });
    return node.ask({ verb: 'ask', question: question.name, ask }, question.answers);
  };
}

/** @throws RemoteError if the vhost does not exist. */
async function checkVhost(ask: Ask, vhost: string | undefined): Promise<void> {
  if (vhost !== undefined) await ask(AMQP_EXCHANGE_SHOW, { tenant: tenantOfVhost(vhost), name: '' });
}

export const EXPORT_VERB: Verb = verb<VhostFlag>({
  verb: 'export',
  summary: "Export users, vhosts, permissions, policies, queues, exchanges and bindings as RabbitMQ's definitions",
  description:
    "Export users, vhosts, permissions, policies, queues, exchanges and bindings as RabbitMQ's definitions, to a file or to standard " +
    'output. The file contains password hashes, and no messages',
  args: ['[file]'],
  options: [new Option('--vhost <name>', 'only this vhost, without users and permissions')],
  examples: ['amqp export definitions.json', 'amqp export --vhost orders', 'amqp export definitions.json --data-path ./data'],
  run: async (call, [path = '-'], { vhost }) => {
    const ask = askOf(call);
    await checkVhost(ask, vhost);
    const { items } = await ask(SETTING_LIST, { match: 'amqp.version' });
    const text = json(await exportDefinitions(ask, vhost ?? null, String(items[0]?.value)));
    if (path === '-') await call.terminal.out(text);
    else {
      write(path, text);
      await call.terminal.out(call.form === 'json' ? json({ file: path }) : `wrote ${printable(path)}\n`);
    }
    return EXIT.ok;
  },
});

function write(path: string, text: string): void {
  try {
    const descriptor = openPrivateFile(path);
    try {
      writeFileSync(descriptor, text);
    } finally {
      closeSync(descriptor);
    }
  } catch (error) {
    throw new BrokerError('RMQ-1036', `(cannot write ${path}: ${systemCodeOf(error)})`, {
      cause: error,
      cure: 'Name a file that you may write',
    });
  }
}

export const IMPORT_VERB: Verb = verb<VhostFlag>({
  verb: 'import',
  summary: "Import RabbitMQ's definitions, with the password hashes of its users",
  description:
    'Import the JSON of `rabbitmqctl export_definitions`; - reads standard input. Users keep their passwords. Nothing is deleted, and ' +
    'existing queues and exchanges stay as they are. Entries that cannot be imported are reported, and the command then exits with 1',
  args: ['<file>'],
  options: [new Option('--vhost <name>', 'import into this existing vhost, without users and permissions')],
  examples: ['amqp import definitions.json', 'amqp import orders.json --vhost orders', 'amqp import definitions.json -o json'],
  run: async (call, [path], { vhost }) => {
    const { form, terminal } = call;
    const definitions = parseDefinitionsFile(fileText(path), path === '-' ? 'standard input' : path);
    await checkVhost(askOf(call), vhost);
    const report = await importDefinitions(askOf(call), definitions, vhost ?? null);
    if (form === 'table') {
      for (const line of report.kept) terminal.err(`${printable(`kept the existing ${line}`)}\n`);
      for (const name of report.leftOpen) terminal.err(`${printable(leftOpenText(name))}\n`);
      for (const line of report.failed) terminal.err(`${printable(`not imported: ${line}`)}\n`);
    }
    await terminal.out(form === 'json' ? json(report) : reportText(report));
    return report.failed.length > 0 ? EXIT.failure : EXIT.ok;
  },
});

function reportText({ imported, kept, failed }: ImportReport): string {
  const kinds = Object.entries(imported).map(([kind, count]) => `${kind.replace('_', ' ')} ${count}`);
  const rest = [...(kept.length > 0 ? [`kept: ${kept.length}`] : []), ...(failed.length > 0 ? [`failed: ${failed.length}`] : [])];
  return `${[`imported: ${kinds.join(', ') || 'nothing'}`, ...rest].join('; ')}\n`;
}
