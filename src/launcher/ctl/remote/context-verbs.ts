import { resolve } from 'node:path';
import { Option } from 'commander';
import { BrokerError } from '../../../base/errors.js';
import { EXIT } from '../../command-line.js';
import { answerText } from '../answer-text.js';
import { columns, json, printable } from '../columns.js';
import { firstLine } from '../password-file.js';
import { confirm } from '../terminal.js';
import { type RunCall, type VerbGroup, verb, type YesFlag, yes } from '../verb.js';
import { CONTEXT_NAME, type Context, findContext, LOCAL, readContexts, writeContexts } from './contexts.js';
import { checkedToken, type RemoteTarget, selectingVariables, selectTarget, serverUrl } from './target.js';

interface ContextFlags {
  readonly server?: string;
  readonly apiTokenFile?: string;
  readonly caFile?: string | false;
  readonly test: boolean;
}

export const CONTEXT_VERBS: VerbGroup = {
  topic: 'context',
  summary: 'Named remote brokers, each with its URL and token',
  verbs: [
    verb<ContextFlags>({
      verb: 'create',
      summary: 'Save the URL and token of a remote broker under a name',
      description:
        'Save the URL and token of a remote broker under a name. Without --api-token-file or $ROBUST_MQ_TOKEN, it prompts for the token',
      args: ['<name>'],
      options: contextOptions(),
      isStandalone: true,
      examples: [
        'context create prod --server https://mq.example.org:58080',
        'context create lab --server https://10.0.0.7:58080 --ca-file ca.pem --api-token-file lab.token',
        'context create tunnel --server http://127.0.0.1:58080 --api-token-file - --no-test',
      ],
      faultOf: ([name], { server }) => faultOfName(name) ?? (server === undefined ? 'pass the URL of the broker with --server' : null),
      run: (call, [name], flags) => {
        if (readContexts(call.environment).contexts.some((known) => known.name === name))
          throw new BrokerError('RMQ-1056', `(context "${name}" already exists)`, { cure: 'Change it with `robust-ctl context update`' });
        return save(call, name, null, flags);
      },
    }),
    verb<object>({
      verb: 'use',
      summary: 'Choose the context of later commands; local is the broker of this machine',
      args: ['<name>'],
      options: [],
      isStandalone: true,
      examples: ['context use prod', 'context use local', 'context use prod -o json'],
      run: (call, [name]) => {
        const stored = readContexts(call.environment);
        if (name !== LOCAL) findContext(stored, name);
        writeContexts(call.environment, { ...stored, current: name });
        warnOfVariables(call);
        return tell(call, `the current context is "${name}"`);
      },
    }),
    verb<object>({
      verb: 'list',
      summary: 'List the contexts',
      args: [],
      options: [],
      isStandalone: true,
      examples: ['context list', 'context list -o json', 'context list | grep prod'],
      run: list,
    }),
    verb<object>({
      verb: 'show',
      summary: 'Show the broker that commands act on, and the role and tenant of its token',
      args: ['[name]'],
      options: [],
      isStandalone: true,
      examples: ['context show', 'context show prod', 'context show prod -o json'],
      run: async (call, [context]) => {
        const target = selectTarget({ isLocal: false, context }, call.environment);
        const facts = target === null ? { name: LOCAL } : { name: target.name, server: target.server, ...(await rightsOf(call, target)) };
        await call.terminal.out(call.form === 'json' ? json(facts) : answerText(facts));
        return EXIT.ok;
      },
    }),
    verb<ContextFlags>({
      verb: 'update',
      summary: 'Change the URL, token or CA of a context; another URL needs the token again',
      args: ['<name>'],
      options: [...contextOptions(), new Option('--no-ca-file', 'trust the public CAs')],
      isStandalone: true,
      examples: [
        'context update prod --api-token-file new.token',
        'context update prod --server https://mq2.example.org:58080',
        'context update lab --ca-file new-ca.pem',
      ],
      faultOf: ([name], { server, apiTokenFile, caFile }) =>
        (server ?? apiTokenFile ?? caFile) === undefined ? 'pass --server, --api-token-file or --ca-file' : faultOfName(name),
      run: (call, [name], flags) => save(call, name, findContext(readContexts(call.environment), name), flags),
    }),
    verb<YesFlag>({
      verb: 'delete',
      summary: 'Delete a context; its token stays valid on the broker',
      args: ['<name>'],
      options: [yes()],
      isStandalone: true,
      examples: ['context delete lab', 'context delete lab --yes', 'context delete lab --yes -o json'],
      faultOf: ([name]) => faultOfName(name),
      run: async (call, [name], flags) => {
        findContext(readContexts(call.environment), name);
        await confirm(call.terminal, flags.yes === true, `Delete context "${name}" and its copy of the token?`);
        const { current, contexts } = readContexts(call.environment);
        const next = current === name ? LOCAL : current;
        writeContexts(call.environment, { current: next, contexts: contexts.filter((known) => known.name !== name) });
        return await tell(call, `deleted context "${name}"; the current context is "${next}"`);
      },
    }),
  ],
};

function contextOptions(): Option[] {
  return [
    new Option('--server <url>', "URL of the broker's HTTP port"),
    new Option('--api-token-file <file>', 'file with the token in its first line; - reads standard input'),
    new Option('--ca-file <file>', 'PEM file of a private CA; the context keeps its path'),
    new Option('--no-test', 'save it without connecting to the broker'),
  ];
}

function faultOfName(name: string): string | null {
  if (name === LOCAL) return `the context ${LOCAL} is built in: it is the broker of this machine`;
  return CONTEXT_NAME.test(name) ? null : 'the name must have at most 63 letters, digits, dots, dashes and underscores';
}

async function save(call: RunCall, name: string, known: Context | null, flags: ContextFlags): Promise<number> {
  const server = serverUrl(flags.server ?? known?.server ?? '');
  const caFile = flags.caFile ?? known?.caFile;
  // A stored token is never sent to another server, whose name may be mistyped.
  const token = known?.server === server && flags.apiTokenFile === undefined ? known.token : checkedToken(await givenToken(call, flags));
  const context = { name, server, caFile: caFile ? resolve(caFile) : null, token };
  const role = flags.test ? ` with the role ${printable((await rightsOf(call, context)).role)}` : '';
  const { current, contexts } = readContexts(call.environment);
  writeContexts(call.environment, { current, contexts: [...contexts.filter((other) => other.name !== name), context] });
  return await tell(call, `saved context "${name}"${role}${current === name ? '' : `; \`robust-ctl context use ${name}\` selects it`}`);
}

async function givenToken({ environment, terminal }: RunCall, { apiTokenFile }: ContextFlags): Promise<string> {
  if (apiTokenFile !== undefined) return firstLine(apiTokenFile);
  return environment.ROBUST_MQ_TOKEN || (terminal.isInteractive ? await terminal.secret('Token') : '');
}

async function rightsOf({ terminal }: RunCall, target: RemoteTarget): Promise<{ tokenName: string; role: string; tenant: string | null }> {
  const { RemoteBroker } = await import('./remote-broker.js');
  const { name, role, tenant } = await new RemoteBroker(target, terminal).identity();
  return { tokenName: name, role, tenant };
}

async function list(call: RunCall): Promise<number> {
  const { current, contexts } = readContexts(call.environment);
  const all = [{ name: LOCAL, server: null, caFile: null }, ...contexts];
  const items = all.map(({ name, server, caFile }) => ({ name, isCurrent: name === current, server, caFile }));
  const rows = items.map(({ name, isCurrent, server, caFile }) => [name, isCurrent ? 'yes' : 'no', server ?? '-', caFile ?? '-']);
  await call.terminal.out(call.form === 'json' ? json({ items }) : columns(['NAME', 'CURRENT', 'SERVER', 'CA FILE'], rows));
  warnOfVariables(call);
  return EXIT.ok;
}

function warnOfVariables({ environment, terminal }: RunCall): void {
  for (const name of selectingVariables(environment)) terminal.err(`${name} is set, and takes precedence over the current context\n`);
}

async function tell({ terminal, form }: RunCall, text: string): Promise<number> {
  await terminal.out(form === 'json' ? json({ text }) : `${text}\n`);
  return EXIT.ok;
}
