import { assert } from '../../base/assert.js';
import { WireReader } from '../../wire/reader.js';
import { WireViolation } from '../../wire/violation.js';
import { WireWriter } from '../../wire/writer.js';
import { type Command, type CommandBatch, type CommandEnvelope, type CommandKind, REQUEST_ID_BYTES } from './commands.js';
import {
  choice,
  constant,
  type Form,
  flag,
  keysOf,
  list,
  NewerVersion,
  optionalFlag,
  optionalLast,
  record,
  secret,
  sparseRecord,
  text,
  whole,
  wholeOrNull,
} from './forms.js';
import { COMMAND_BYTES_MAX, COMMANDS_PER_BATCH_MAX } from './limits.js';
import {
  importedStream,
  KEY_FORMS,
  liveNodeState,
  nodeRoles,
  offsetPosition,
  schemaReferences,
  schemaWish,
  streamWish,
  VALUE_FORMS,
} from './record-forms.js';

/*
  The data of an entry of the log:

    batch     version u8 (1) | at, milliseconds, u48 | count varint | commands
    command   length varint | flags u8 | [request id, 16 bytes] | kind whole | record of its fields (forms.ts)
    flags     1: a request id follows

  The kind counts as the first field, and takes no bytes there. A kind has its number for ever, and fields are added at the end of a record, so a
  batch of an older version can always be read. Of what a newer one wrote and this one does not know the decoder throws NewerVersion, and the
  node must not go on.
*/

const BATCH_VERSION = 1;
const BATCH_HEAD_BYTES = 1 + 6 + 4;
/** Length, flags, request id, kind. */
const COMMAND_HEAD_BYTES = 4 + 1 + REQUEST_ID_BYTES + 2;
const HAS_REQUEST_ID = 1;
const TWO_TO_32 = 2 ** 32;
const U48_MAX = 2 ** 48 - 1;

const KEYS = KEY_FORMS;
const VALUES = VALUE_FORMS;
const expected = wholeOrNull;

interface CommandForm<K extends CommandKind> {
  readonly number: number;
  readonly form: Form<Command<K>>;
  /** A command from outside the broker is audited unless it declares otherwise. */
  readonly isAudited?: false;
}

const COMMANDS: { readonly [K in CommandKind]: CommandForm<K> } = {
  'initialise-cluster': {
    number: 1,
    form: record({ kind: constant('initialise-cluster'), id: text, name: text, tokenHash: secret(text), firstVoters: whole }),
  },
  'change-cluster': { number: 2, form: record({ kind: constant('change-cluster'), name: text, tokenHash: secret(text), expected }) },
  'register-node': {
    number: 3,
    form: record({ kind: constant('register-node'), id: whole, uuid: text, name: text, address: text, roles: nodeRoles, version: text }),
  },
  'change-node': {
    number: 4,
    form: record({
      kind: constant('change-node'),
      id: whole,
      name: text,
      address: text,
      roles: nodeRoles,
      version: text,
      state: liveNodeState,
      expected,
    }),
  },
  'retire-node': { number: 64, form: record({ kind: constant('retire-node'), id: whole, uuid: text }) },
  'remove-node': { number: 5, form: record({ kind: constant('remove-node'), id: whole, expected }) },
  'put-tenant': { number: 6, form: record({ kind: constant('put-tenant'), value: VALUES.tenant, expected }) },
  'delete-tenant': { number: 7, form: record({ kind: constant('delete-tenant'), key: KEYS.tenant, expected }) },
  'create-stream': {
    number: 8,
    form: record({ kind: constant('create-stream'), stream: streamWish, hasBlocks: optionalFlag }, { hasBlocks: undefined }),
  },
  'change-stream': { number: 9, form: record({ kind: constant('change-stream'), stream: streamWish, expected }) },
  'delete-stream': { number: 10, form: record({ kind: constant('delete-stream'), key: KEYS.stream, expected }) },
  'put-shape': { number: 11, form: record({ kind: constant('put-shape'), value: VALUES.shape, expected }) },
  'place-group': { number: 12, form: record({ kind: constant('place-group'), value: VALUES.placement, expected }) },
  'unplace-group': { number: 13, form: record({ kind: constant('unplace-group'), key: KEYS.placement, expected }) },
  'commit-offsets': {
    number: 14,
    isAudited: false, // Consumers commit all the time.
    form: record({ kind: constant('commit-offsets'), tenant: text, group: text, generation: whole, offsets: list(offsetPosition) }),
  },
  'delete-group': { number: 15, form: record({ kind: constant('delete-group'), key: KEYS.group, expected }) },
  'put-schema': { number: 16, form: record({ kind: constant('put-schema'), schema: schemaWish, expected }) },
  'delete-schema': { number: 17, form: record({ kind: constant('delete-schema'), key: KEYS.schema, expected }) },
  import: {
    number: 18,
    form: record({
      kind: constant('import'),
      streamIdNext: whole,
      memoryStreamIdNext: whole,
      streams: list(importedStream),
      deleted: list(whole),
    }),
  },
  'clear-tenant': { number: 19, form: record({ kind: constant('clear-tenant'), key: KEYS.tenant, expected }) },
  'begin-anew': { number: 20, form: record({ kind: constant('begin-anew'), id: text, node: whole }) },
  'register-schema': {
    number: 21,
    form: sparseRecord(
      {
        kind: constant('register-schema'),
        schema: schemaWish,
        references: schemaReferences,
        fingerprint: text,
        id: whole,
        version: whole,
        expected,
        atMs: whole,
      },
      { atMs: 0 },
    ),
  },
  'retire-schemas': {
    number: 22,
    form: sparseRecord({ kind: constant('retire-schemas'), key: KEYS.schema, isPermanent: flag, atMs: whole }, { atMs: 0 }),
  },
  'configure-schemas': {
    number: 23,
    form: record({
      kind: constant('configure-schemas'),
      key: KEYS['schema-config'],
      setting: choice({ compatibility: 0, mode: 1 }),
      word: text,
    }),
  },
  'put-closing-rule': {
    number: 65,
    form: record({ kind: constant('put-closing-rule'), value: VALUES['acl-rule'] }),
    isAudited: false, // It follows every deletion of a rule. The audit log has the record, if one is written.
  },
  'put-access': {
    number: 66,
    form: record(
      { kind: constant('put-access'), rules: list(VALUES['acl-rule']), expected, user: optionalLast(VALUES.user) },
      { user: undefined },
    ),
  },
  'put-user': { number: 32, form: record({ kind: constant('put-user'), value: VALUES.user, expected }) },
  'delete-user': { number: 33, form: record({ kind: constant('delete-user'), key: KEYS.user, expected }) },
  'put-acl-rule': { number: 34, form: record({ kind: constant('put-acl-rule'), value: VALUES['acl-rule'], expected }) },
  'delete-acl-rule': { number: 35, form: record({ kind: constant('delete-acl-rule'), key: KEYS['acl-rule'], expected }) },
  'put-ban': { number: 36, form: record({ kind: constant('put-ban'), value: VALUES.ban, expected }) },
  'delete-ban': { number: 37, form: record({ kind: constant('delete-ban'), key: KEYS.ban, expected }) },
  'put-retained-settings': {
    number: 38,
    form: record({ kind: constant('put-retained-settings'), value: VALUES['retained-settings'], expected }),
  },
  'delete-retained-settings': {
    number: 39,
    form: record({ kind: constant('delete-retained-settings'), key: KEYS['retained-settings'], expected }),
  },
  'put-auto-subscription': {
    number: 40,
    form: record({ kind: constant('put-auto-subscription'), value: VALUES['auto-subscription'], expected }),
  },
  'delete-auto-subscription': {
    number: 41,
    form: record({ kind: constant('delete-auto-subscription'), key: KEYS['auto-subscription'], expected }),
  },
  'put-topic-rewrite': { number: 42, form: record({ kind: constant('put-topic-rewrite'), value: VALUES['topic-rewrite'], expected }) },
  'delete-topic-rewrite': { number: 43, form: record({ kind: constant('delete-topic-rewrite'), key: KEYS['topic-rewrite'], expected }) },
  'put-connector': { number: 44, form: record({ kind: constant('put-connector'), value: VALUES.connector, expected }) },
  'delete-connector': { number: 45, form: record({ kind: constant('delete-connector'), key: KEYS.connector, expected }) },
  'put-rule': { number: 46, form: record({ kind: constant('put-rule'), value: VALUES.rule, expected }) },
  'delete-rule': { number: 47, form: record({ kind: constant('delete-rule'), key: KEYS.rule, expected }) },
  'put-setting': { number: 48, form: record({ kind: constant('put-setting'), value: VALUES.setting, expected }) },
  'delete-setting': { number: 49, form: record({ kind: constant('delete-setting'), key: KEYS.setting, expected }) },
  'put-client-quota': { number: 50, form: record({ kind: constant('put-client-quota'), value: VALUES['client-quota'], expected }) },
  'delete-client-quota': { number: 51, form: record({ kind: constant('delete-client-quota'), key: KEYS['client-quota'], expected }) },
  'put-operator': { number: 52, form: record({ kind: constant('put-operator'), value: VALUES.operator, expected }) },
  'delete-operator': { number: 53, form: record({ kind: constant('delete-operator'), key: KEYS.operator, expected }) },
  'put-api-token': { number: 54, form: record({ kind: constant('put-api-token'), value: VALUES['api-token'], expected }) },
  'delete-api-token': { number: 55, form: record({ kind: constant('delete-api-token'), key: KEYS['api-token'], expected }) },
  'put-vhost': { number: 56, form: record({ kind: constant('put-vhost'), value: VALUES.vhost, expected }) },
  'delete-vhost': { number: 57, form: record({ kind: constant('delete-vhost'), key: KEYS.vhost, expected }) },
  'put-amqp-user': { number: 58, form: record({ kind: constant('put-amqp-user'), value: VALUES['amqp-user'], expected }) },
  'delete-amqp-user': { number: 59, form: record({ kind: constant('delete-amqp-user'), key: KEYS['amqp-user'], expected }) },
  'put-permission': { number: 60, form: record({ kind: constant('put-permission'), value: VALUES.permission, expected }) },
  'delete-permission': { number: 61, form: record({ kind: constant('delete-permission'), key: KEYS.permission, expected }) },
  'put-secret': { number: 62, form: record({ kind: constant('put-secret'), value: VALUES.secret, expected }) },
  'delete-secret': { number: 63, form: record({ kind: constant('delete-secret'), key: KEYS.secret, expected }) },
};

export const COMMAND_KINDS: readonly CommandKind[] = keysOf(COMMANDS);
const BY_NUMBER: ReadonlyMap<number, CommandKind> = new Map(COMMAND_KINDS.map((kind) => [COMMANDS[kind].number, kind]));

/** @throws WireViolation if a number is none that the log holds, or a command is too large: nothing of the batch may be proposed then. */
export function encodeBatch({ atMs, envelopes }: CommandBatch): Uint8Array {
  assert(Number.isInteger(atMs) && atMs >= 0 && atMs <= U48_MAX, 'a time is a u48');
  assert(envelopes.length > 0 && envelopes.length <= COMMANDS_PER_BATCH_MAX, 'a batch has some commands');
  let bytesMax = BATCH_HEAD_BYTES;
  for (const envelope of envelopes) bytesMax += envelopeBytesMax(envelope);
  const writer = new WireWriter(Buffer.allocUnsafe(bytesMax));
  writer.writeU8(BATCH_VERSION);
  writer.writeU16(Math.floor(atMs / TWO_TO_32));
  writer.writeU32(atMs % TWO_TO_32);
  writer.writeVarint(envelopes.length);
  for (const envelope of envelopes) writeCommand(writer, envelope);
  return new Uint8Array(writer.bytes.subarray(0, writer.position)); // A copy: the log keeps it, and needs a third of the room.
}

/** @throws WireViolation if the bytes are no batch, NewerVersion if a newer version wrote what this one does not know. */
export function decodeBatch(data: Uint8Array): CommandBatch {
  const reader = new WireReader(data, 0, data.length);
  const version = reader.readU8();
  if (version > BATCH_VERSION) throw new NewerVersion(`unknown batch version ${version}`);
  if (version < BATCH_VERSION) throw new WireViolation('a batch has no version');
  const atMs = reader.readU16() * TWO_TO_32 + reader.readU32();
  const count = reader.readVarint();
  if (count === 0 || count > COMMANDS_PER_BATCH_MAX) throw new WireViolation('a batch has no commands or too many');
  if (count > reader.remaining) throw new WireViolation('a batch is longer than its bytes');
  const envelopes: CommandEnvelope[] = [];
  for (let index = 0; index < count; index += 1) envelopes.push(readCommand(reader));
  if (reader.remaining > 0) throw new WireViolation('something follows the commands of a batch');
  return { atMs, envelopes };
}

/** In a batch the command takes at most so many bytes. */
export function envelopeBytesMax({ command }: CommandEnvelope): number {
  return COMMAND_HEAD_BYTES + bodyBytesMax(command.kind, command);
}

/** Returns the command without its secrets, or null if it is not audited. */
export function auditedCommand<K extends CommandKind>(kind: K, command: Command<K>): unknown {
  const { form, isAudited = true } = COMMANDS[kind];
  return isAudited ? form.masked?.(command) : null;
}

function bodyBytesMax<K extends CommandKind>(kind: K, command: Command<K>): number {
  return COMMANDS[kind].form.bytesMax(command);
}

function writeBody<K extends CommandKind>(writer: WireWriter, kind: K, command: Command<K>): void {
  whole.write(writer, COMMANDS[kind].number);
  COMMANDS[kind].form.write(writer, command);
}

/** The length is known afterwards: the body is written behind the longest length, and moved back to behind the one it has. */
function writeCommand(writer: WireWriter, { command, requestId }: CommandEnvelope): void {
  const start = writer.position;
  const bodyStart = start + 4;
  writer.position = bodyStart;
  writer.writeU8(requestId === null ? 0 : HAS_REQUEST_ID);
  if (requestId !== null) {
    assert(requestId.length === REQUEST_ID_BYTES, 'a request id has its length');
    writer.writeBytes(requestId, 0, REQUEST_ID_BYTES);
  }
  writeBody(writer, command.kind, command);
  const bodyEnd = writer.position;
  const length = bodyEnd - bodyStart;
  if (length > COMMAND_BYTES_MAX) throw new WireViolation('a command is too large');
  writer.position = start;
  writer.writeVarint(length);
  writer.bytes.copyWithin(writer.position, bodyStart, bodyEnd);
  writer.position += length;
}

function readCommand(reader: WireReader): CommandEnvelope {
  const batchEnd = reader.end;
  const length = reader.readVarint();
  if (length > reader.remaining) throw new WireViolation('a command is longer than its batch');
  reader.end = reader.position + length;
  const flags = reader.readU8();
  if (flags > HAS_REQUEST_ID) throw new NewerVersion(`unknown flags ${flags} of a command`);
  let requestId: Uint8Array | null = null;
  if (flags === HAS_REQUEST_ID) {
    const start = reader.skip(REQUEST_ID_BYTES);
    requestId = reader.bytes.subarray(start, start + REQUEST_ID_BYTES);
  }
  const number = whole.read(reader);
  const kind = BY_NUMBER.get(number);
  if (kind === undefined) throw new NewerVersion(`unknown command kind ${number}`);
  const command = COMMANDS[kind].form.read(reader);
  if (reader.remaining > 0) throw new WireViolation('something follows the fields of a command');
  reader.end = batchEnd;
  return { command, requestId };
}
