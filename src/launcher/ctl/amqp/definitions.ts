import { writeFileSync } from 'node:fs';
import { Option } from 'commander';
import { exportDefinitions, type ImportReport, importDefinitions } from '../../../admin/amqp/definitions.js';
import type { Ask } from '../../../admin/amqp/route.js';
import { AMQP_EXCHANGE_SHOW } from '../../../admin/questions/amqp-routing.js';
import { SETTING_LIST } from '../../../admin/questions/node.js';
import { BrokerError, systemCodeOf } from '../../../base/errors.js';
import { isReadable } from '../../../base/file-text.js';
import { tenantOfVhost } from '../../../base/vhost-names.js';
import { EXIT } from '../../command-line.js';
import { json, printable } from '../columns.js';
import { fileText } from '../password-file.js';
import { type RunCall, type Verb, verb } from '../verb.js';

interface VhostFlag {
  readonly vhost?: string;
}

function askOf({ node, terminal }: RunCall): Ask {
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
    writeFileSync(path, text, { mode: 0o600 });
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
    const definitions = jsonIn(path);
    await checkVhost(askOf(call), vhost);
    const report = await importDefinitions(askOf(call), definitions, vhost ?? null);
    if (form === 'table') {
      for (const line of report.kept) terminal.err(`${printable(`kept the existing ${line}`)}\n`);
      for (const line of report.failed) terminal.err(`${printable(`not imported: ${line}`)}\n`);
    }
    await terminal.out(form === 'json' ? json(report) : reportText(report));
    return report.failed.length > 0 ? EXIT.failure : EXIT.ok;
  },
});

/** @throws BrokerError RMQ-1036 that names the line. */
function jsonIn(path: string): unknown {
  const text = fileText(path);
  const refuse = (why: string, at: number, cure: string): BrokerError => {
    const line = at < 0 ? '' : `, line ${text.slice(0, at).split(/\r\n|\r|\n/).length}`;
    return new BrokerError('RMQ-1036', `(${path === '-' ? 'standard input' : path}${line}: ${why})`, { cure });
  };
  if (text.includes('\u0000')) throw refuse('the file is binary, or UTF-16 without a byte order mark', -1, 'Save the file as UTF-8');
  // A name with other letters than were meant would create another queue.
  if (!isReadable(text)) throw refuse('the file is not UTF-8', text.indexOf('\ufffd'), 'Save the file as UTF-8');
  try {
    return JSON.parse(text);
  } catch (error) {
    const why = text.trim() === '' ? 'the file is empty' : `not valid JSON: ${error instanceof Error ? error.message : error}`;
    const cure = 'Use the JSON that `rabbitmqctl export_definitions` writes';
    throw refuse(printable(why), Number(/position (\d+)/.exec(why)?.[1] ?? -1), cure);
  }
}

function reportText({ imported, kept, failed }: ImportReport): string {
  const kinds = Object.entries(imported).map(([kind, count]) => `${kind.replace('_', ' ')} ${count}`);
  const rest = [...(kept.length > 0 ? [`kept: ${kept.length}`] : []), ...(failed.length > 0 ? [`failed: ${failed.length}`] : [])];
  return `${[`imported: ${kinds.join(', ') || 'nothing'}`, ...rest].join('; ')}\n`;
}
