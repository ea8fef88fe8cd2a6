import type { TestContext } from 'node:test';
import type { ZodType } from 'zod';
import type { Batch, Connection, NewMessage, Row, SourceInlet, SourceReader, Target } from '../../../src/connectors/ports.js';
import { Refused, Unavailable } from '../../../src/connectors/ports.js';
import { UNPARSED } from '../../../src/connectors/rows/row.js';
import type { StoredRecord } from '../../../src/rules/ports.js';
import { eventually } from '../../resilience/deadline.js';
import { PASSWORD } from '../suite/stored-reading.js';

/* Drives writers and readers through their ports, without a broker of our own. */

export const DEADLINE_MS = 120_000;
export const NOW_MS: number = Date.now();

/** Every name resolves to the loopback address. The connection ends with the test. */
export async function openAt<Options, Opened extends Connection>(
  context: TestContext,
  type: { readonly options: ZodType<Options>; open(target: Target<Options>): Promise<Opened> },
  url: string,
  options: Readonly<Record<string, string>>,
  changes: Partial<Pick<Target<Options>, 'user' | 'password'> & Pick<Target<Options>['reach'], 'resolve'>> = {},
): Promise<Opened> {
  const { user = 'sink', password = PASSWORD, resolve = async () => '127.0.0.1' } = changes;
  const reach = { isRestricted: true, resolve, folder: () => Promise.reject(new Error('no folder is allowed')) };
  const names = { tenant: 'default', name: 'test', positionKey: 'test' };
  const opened = await type.open({ ...names, url: new URL(url), user, password, options: type.options.parse(options), reach });
  context.after(() => opened.close());
  return opened;
}

/** A batch of a sink without a rule. The default value of a record is its offset. */
export function plainBatch(records: readonly Partial<StoredRecord>[]): Batch {
  const rows = records.map((changes, offset): Row => {
    const place = { stream: 'mqtt', topicId: 'id', partition: 0, offset, timestampMs: NOW_MS };
    const content = { topic: 'site/a', key: null, value: Buffer.from(String(offset)), userHeaders: [] };
    const properties = { isRetained: false, contentType: null, responseTopic: null, correlationData: null };
    const record: StoredRecord = {
      ...place,
      ...content,
      ...properties,
      qos: 1,
      origin: null,
      isEvent: false,
      expiresAtMs: 0,
      republishers: [],
      ...changes,
    };
    return { record, index: 0, isPlain: true, fields: UNPARSED };
  });
  return { name: 'batch', rows, expectedVersion: 0, position: { version: 1, text: '' } };
}

export function wrongSetup(pattern: RegExp): (error: Error) => boolean {
  return (error) => !(error instanceof Unavailable || error instanceof Refused) && pattern.test(error.message);
}

export function refusedRows(...rows: readonly number[]): (error: Error) => boolean {
  return (error) => error instanceof Refused && error.refusals.map(({ row }) => row).join() === rows.join();
}

export function headersOf({ userHeaders }: NewMessage): string[] {
  return userHeaders.map(([name, value]) => `${name}=${Buffer.from(value)}`);
}

export class MemoryInlet implements SourceInlet {
  position: string | null = null;
  lag = -1;
  readonly messages: NewMessage[] = [];
  readonly gaps: (readonly [messages: number, sentence: string])[] = [];

  get values(): string[] {
    return this.messages.map(({ value }) => Buffer.from(value).toString());
  }

  async store(messages: readonly NewMessage[], position: string | null): Promise<void> {
    this.messages.push(...messages);
    this.position = position;
  }

  noteLag(messages: number): void {
    this.lag = messages;
  }

  noteGap(messages: number, sentence: string): void {
    this.gaps.push([messages, sentence]);
  }

  async until(count: number): Promise<void> {
    await eventually(`${count} messages are stored`, () => this.messages.length >= count, DEADLINE_MS);
  }

  /** Runs the reader until `work` is done. */
  async during(reader: SourceReader, work: () => Promise<void>): Promise<void> {
    await Promise.all([reader.run(this), work().finally(() => reader.close())]);
  }
}
