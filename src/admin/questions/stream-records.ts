import { z } from 'zod';
import { PAYLOAD, type Payload } from './mqtt-retained.js';
import { type Done, PAGE_DEFAULT, PAGE_MAX, type Question, tenantAsk } from './question.js';

/*
  Records of a stream. Every answer says where to go on in both directions:

    from=latest                     the last records, oldest first
    from=earliest, a time, offset   those from there on
    after=<next>                    what comes behind an answer: who follows a stream asks so again and again
    before=<previous>               what is before it
*/

/** Text where the bytes are UTF-8. */
export type RecordText = string | { readonly base64: string };
export type RecordPayload = { readonly text: string } | { readonly base64: string };

export interface RecordRow {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  /** As MQTT clients get it. Null: they do not. */
  readonly topic: string | null;
  readonly key: RecordText | null;
  readonly headers: readonly (readonly [name: string, value: RecordText | null])[];
  /** Null: it has none, which deletes its key where a stream is compacted. */
  readonly payload: RecordPayload | null;
  /** Of the payload, whole. */
  readonly bytes: number;
  /** The payload has more than 64 kB, or key or headers have: the rest is left out. */
  readonly isCut: boolean;
}

export interface RecordsAsk {
  readonly name: string;
  readonly tenant: string;
  /** Null: all. */
  readonly partition: number | null;
  readonly from: string;
  /** Empty: any. */
  readonly key: string;
  readonly search: string;
  readonly limit: number;
  readonly after: string;
  readonly before: string;
}

export interface RecordPage {
  /** By time. An answer has fewer than were asked for, or none, when it took too long or is long enough: `next` goes on. */
  readonly items: readonly RecordRow[];
  /** Never null: more may come. */
  readonly next: string;
  /** Null: there is nothing before these. */
  readonly previous: string | null;
  /** Records that were looked at. */
  readonly scanned: number;
  /** There is nothing behind these by now. */
  readonly isEnd: boolean;
  /** Partitions with records that cannot be read: they are passed over. */
  readonly damaged: readonly number[];
  readonly silent: readonly number[];
  readonly silentNames?: readonly string[] | undefined;
}

const place = z.string().max(20_000).default('');
const recordText: z.ZodType<RecordText> = z.union([z.string(), z.strictObject({ base64: z.string() })]);

export const STREAM_RECORDS: Question<RecordsAsk, RecordPage> = {
  name: 'stream-record-list',
  summary: 'Reads the records of a stream by time, offset or key, or searches them for a text',
  asks: z.strictObject({
    name: z.string().min(1).max(249).describe('Name of the stream'),
    tenant: tenantAsk,
    partition: z.int().min(0).nullable().default(null).describe('Only this partition'),
    from: z
      .string()
      .max(100)
      .default('latest')
      .describe('Where to start: latest, earliest, an offset, a time (ISO 8601 or milliseconds since the epoch), or an age such as 10m'),
    key: z.string().max(65_536).default('').describe('Only records with this key'),
    search: z.string().max(1000).default('').describe('Only records whose key, headers or value contain this text'),
    limit: z.int().min(1).max(PAGE_MAX).default(PAGE_DEFAULT).describe('Maximum number of records'),
    after: place.describe('The `next` of an earlier response, to read newer records'),
    before: place.describe('The `previous` of an earlier response, to read older records'),
  }),
  answers: z.looseObject({
    items: z.array(
      z.looseObject({
        ...{ partition: z.int(), offset: z.int(), timestampMs: z.number(), topic: z.string().nullable(), key: recordText.nullable() },
        headers: z.array(z.tuple([z.string(), recordText.nullable()])),
        payload: z.union([z.strictObject({ text: z.string() }), z.strictObject({ base64: z.string() })]).nullable(),
        ...{ bytes: z.int(), isCut: z.boolean() },
      }),
    ),
    ...{ next: z.string(), previous: z.string().nullable(), scanned: z.int(), isEnd: z.boolean() },
    ...{ damaged: z.array(z.int()), silent: z.array(z.int()) },
  }),
  http: { method: 'GET', path: '/streams/{name}/records' },
};

export interface ProduceAsk {
  readonly name: string;
  readonly tenant: string;
  readonly key: Payload | null;
  readonly payload: Payload | null;
  readonly headers: readonly (readonly [name: string, value: Payload | null])[];
  readonly partition: number | null;
}

export interface Produced extends Done {
  readonly partition: number;
  readonly offset: number;
}

export const STREAM_PRODUCE: Question<ProduceAsk, Produced> = {
  name: 'stream-produce',
  summary: 'Produces one record to a stream, and responds when it is durable',
  asks: z.strictObject({
    name: z.string().min(1).max(249).describe('Name of the stream'),
    tenant: tenantAsk,
    key: PAYLOAD.nullable().default(null).describe('Key of the record, as text or base64; none by default'),
    payload: PAYLOAD.nullable().default('').describe('Value of the record, as text or base64; null produces a tombstone'),
    headers: z
      .array(z.tuple([z.string().max(65_535), PAYLOAD.nullable()]))
      .max(1000)
      .default([])
      .describe('Headers, as pairs of name and value'),
    partition: z.int().min(0).nullable().default(null).describe('Partition; by default the key chooses it, as in Kafka (murmur2)'),
  }),
  answers: z.looseObject({ text: z.string(), partition: z.int(), offset: z.int() }),
  http: { method: 'POST', path: '/streams/{name}/records' },
};
