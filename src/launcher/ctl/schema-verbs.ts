import { isUtf8 } from 'node:buffer';
import { extname } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { SCHEMA_BIND, SCHEMA_UNBIND } from '../../admin/questions/schema-bindings.js';
import { SCHEMA_FAULTS } from '../../admin/questions/schema-faults.js';
import {
  SCHEMA_CONFIGURE,
  SCHEMA_DELETE,
  SCHEMA_LIST,
  SCHEMA_REGISTER,
  SCHEMA_SHOW,
  SCHEMA_TEST,
  type SchemaAsk,
} from '../../admin/questions/schemas.js';
import { BrokerError } from '../../base/errors.js';
import { isReadable } from '../../base/file-text.js';
import { EXIT } from '../command-line.js';
import { json, printable } from './columns.js';
import { decodeText, readBytes } from './import/input-files.js';
import { questionVerb } from './question-verb.js';
import { type TenantFlag, tenant, type VerbGroup, verb } from './verb.js';

/** More would not fit into a request. The broker states the exact limit. */
const FILE_BYTES_MAX = 2 * 1024 * 1024;
const AVRO_TYPE = /"type"\s*:\s*"(?:record|enum|fixed)"/;

interface SchemaFlags extends TenantFlag {
  readonly type?: SchemaAsk['type'];
  readonly reference?: SchemaAsk['references'];
}

function addReference(text: string, previous: SchemaAsk['references'] = []): SchemaAsk['references'] {
  const [, name, subject, version = '-1'] = /^([^=]+)=(.+?)(?::(\d+))?$/.exec(text) ?? [];
  if (name === undefined) throw new InvalidArgumentError('Must be NAME=SUBJECT or NAME=SUBJECT:VERSION.');
  return [...previous, { name, subject, version: Number(version) }];
}

function schemaOptions(): Option[] {
  return [
    new Option('--type <format>', "format of the schema, if the file's name and content do not show it").choices([
      'json',
      'avro',
      'protobuf',
    ]),
    new Option('--reference <name=subject[:version]>', 'a registered schema that this one uses; may be repeated').argParser(addReference),
    tenant(),
  ];
}

function typeOf(path: string, text: string): SchemaAsk['type'] {
  const ending = extname(path).toLowerCase();
  if (ending === '.proto') return 'protobuf';
  if (ending === '.avsc' || (AVRO_TYPE.test(text) && !text.includes('"$schema"'))) return 'avro';
  return ending === '.json' || text.trimStart().startsWith('{') ? 'json' : 'protobuf';
}

function askOf([subject, path]: readonly string[], flags: SchemaFlags): SchemaAsk {
  const bytes = readBytes(path);
  if (bytes.length > FILE_BYTES_MAX)
    throw new BrokerError('RMQ-1036', `(${path} is too large for a schema)`, { cure: 'Split it with --reference' });
  const schema = decodeText(bytes, path);
  if (!isReadable(schema) && !isUtf8(bytes)) throw new BrokerError('RMQ-1036', `(${path} is not UTF-8 text)`, { cure: 'Save it as UTF-8' });
  return { tenant: flags.tenant, subject, schema, type: flags.type ?? typeOf(path, schema), references: flags.reference ?? [] };
}

function linesText(lines: readonly string[]): string {
  return lines
    .map(
      (line) =>
        `${line
          .split('\t')
          .map((part) => printable(part))
          .join('\t')}\n`,
    )
    .join('');
}

export const SCHEMA_VERBS: VerbGroup = {
  topic: 'schema',
  summary: 'Schemas: JSON Schema, Avro and Protobuf, with versions and compatibility',
  verbs: [
    questionVerb('schema list', SCHEMA_LIST, {
      examples: ['schema list', 'schema list --prefix orders -o json', 'schema list --tenant plant'],
      columns: [
        'subject',
        'tenant',
        'type',
        'version',
        ['>ID', ({ id }) => String(id)],
        'compatibility',
        'mode',
        ['STREAMS', ({ streams }) => streams.join(',') || '-'],
      ],
    }),
    questionVerb('schema show', SCHEMA_SHOW, {
      args: ['subject', 'version'],
      examples: ['schema show readings', 'schema show readings 1 -o json', 'schema show readings --tenant plant'],
      text: ({ schema }) => linesText(schema.trimEnd().split(/\r?\n/)),
    }),
    verb<SchemaFlags>({
      verb: 'register',
      summary: 'Register a file as the next version of a subject',
      args: ['<subject>', '<file>'],
      options: schemaOptions(),
      examples: [
        'schema register readings reading.avsc',
        'schema register alarms alarm.json --tenant plant',
        'schema register orders-value order.proto --reference money.proto=money:1',
      ],
      covers: [SCHEMA_REGISTER],
      async run({ node, form, terminal }, args, flags) {
        const answer = await node.put(SCHEMA_REGISTER, askOf(args, flags));
        await terminal.out(form === 'json' ? json(answer) : linesText([answer.text]));
        return EXIT.ok;
      },
    }),
    verb<SchemaFlags>({
      verb: 'test',
      summary: 'Test whether a file is compatible with a subject, without registering it',
      args: ['<subject>', '<file>'],
      options: schemaOptions(),
      examples: [
        'schema test readings reading.avsc',
        'schema test orders-value order.proto -o json',
        'schema test readings reading.txt --type json',
      ],
      covers: [SCHEMA_TEST],
      async run({ node, form, terminal }, args, flags) {
        const answer = await node.put(SCHEMA_TEST, askOf(args, flags));
        const verdict = answer.isCompatible ? 'the schema is compatible' : 'the schema is not compatible:';
        await terminal.out(form === 'json' ? json(answer) : linesText([verdict, ...answer.reasons.map((reason) => `  ${reason}`)]));
        return answer.isCompatible ? EXIT.ok : EXIT.failure;
      },
    }),
    questionVerb('schema bind', SCHEMA_BIND, {
      examples: [
        'schema bind telemetry readings',
        'schema bind telemetry readings --action count',
        'schema bind orders orders-value --message shop.Order --action refuse',
      ],
    }),
    questionVerb('schema unbind', SCHEMA_UNBIND, {
      examples: ['schema unbind telemetry', 'schema unbind telemetry --yes', 'schema unbind orders --tenant acme'],
    }),
    questionVerb('schema faults', SCHEMA_FAULTS, {
      examples: ['schema faults telemetry', 'schema faults telemetry -o json', 'schema faults orders --tenant acme'],
    }),
    questionVerb('schema configure', SCHEMA_CONFIGURE, {
      args: ['subject'],
      examples: [
        'schema configure readings --compatibility full',
        'schema configure --mode readonly',
        'schema configure readings --compatibility inherit',
      ],
    }),
    questionVerb('schema delete', SCHEMA_DELETE, {
      args: ['subject', 'version'],
      examples: ['schema delete readings 1', 'schema delete readings', 'schema delete readings --permanent --yes'],
    }),
  ],
};
