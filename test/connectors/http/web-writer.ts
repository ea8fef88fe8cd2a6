import { randomUUID } from 'node:crypto';
import type { ServerOptions } from 'node:https';
import type { TestContext } from 'node:test';
import { type Batch, type Reach, Refused, type Row, type SinkType, type SinkWriter, Unavailable } from '../../../src/connectors/ports.js';
import { rowOf } from '../databases/driven-writer.js';
import { Receiver } from './receiver.js';

export async function receiverFor(context: TestContext, tls?: ServerOptions): Promise<Receiver> {
  const receiver = new Receiver(tls);
  await receiver.start();
  context.after(() => receiver.stop());
  return receiver;
}

/** Opens a writer without checking it. Every host resolves to the loopback address. Writers of one test belong to one sink. */
export async function openWriter<Options>(
  context: TestContext,
  type: SinkType<Options>,
  address: string,
  options: Readonly<Record<string, string>> = {},
  reach: Partial<Reach> = {},
): Promise<SinkWriter> {
  const url = new URL(address);
  const { username: user, password } = url;
  url.password = '';
  const writer = await type.open({
    tenant: 'default',
    name: 'test',
    url,
    user,
    password,
    options: type.options.parse(options),
    positionKey: context.name.slice(0, 100),
    reach: { isRestricted: true, resolve: async () => '127.0.0.1', folder: async (path) => path, ...reach },
  });
  context.after(() => writer.close());
  return writer;
}

export function batchOf(rows: readonly Row[]): Batch {
  return { name: randomUUID(), rows, expectedVersion: 0, position: { version: 1, text: '' } };
}

/** Records of one topic and millisecond, with consecutive offsets. */
export function rowsOf(payloads: readonly (string | object)[], firstOffset = 0): Row[] {
  return payloads.map((payload, at) => rowOf(payload, { offset: firstOffset + at }));
}

/** `done`, or the kind of fault with its message. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  const kindOf = (error: Error): string => (error instanceof Refused ? 'refused' : error instanceof Unavailable ? 'away' : 'setup');
  return call.then(
    () => 'done',
    (error: Error) => `${kindOf(error)}: ${error.message}`,
  );
}

/** Writes the rows as delivery does, halving where necessary. @returns the reasons of the dead letters by offset. */
export async function deliver(writer: SinkWriter, rows: readonly Row[]): Promise<Record<number, string>> {
  if (rows.length === 0) return {};
  try {
    return Object.fromEntries((await writer.write(batchOf(rows))).map(({ row, reason }) => [rows[row].record.offset, reason]));
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    if (rows.length === 1) return { [rows[0].record.offset]: error.message };
    const named = Object.fromEntries(error.refusals.map(({ row, reason }) => [rows[row].record.offset, reason]));
    const rest = rows.filter(({ record }) => named[record.offset] === undefined);
    const half = rest.length < rows.length ? 0 : rest.length >> 1;
    return { ...named, ...(await deliver(writer, rest.slice(0, half))), ...(await deliver(writer, rest.slice(half))) };
  }
}
