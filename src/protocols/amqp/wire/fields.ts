/** The tag and the bytes of a value that would be encoded differently: a boolean other than 0 or 1, a NaN, or an integer tagged `L`. */
interface Unusual {
  readonly original?: Uint8Array;
}

/** A value of an AMQP 0-9-1 field table. The type is RabbitMQ's tag, which is kept so that a table encodes back to the same bytes. */
export type FieldValue =
  | ({ readonly type: 't'; readonly value: boolean } & Unusual)
  | ({ readonly type: 'b' | 'B' | 's' | 'u' | 'I' | 'i' | 'f' | 'd'; readonly value: number } & Unusual)
  /** A signed 64-bit integer, and a timestamp in seconds. */
  | ({ readonly type: 'l' | 'T'; readonly value: bigint } & Unusual)
  /** A long string and a byte array. Neither has to be UTF-8. */
  | { readonly type: 'S' | 'x'; readonly value: Uint8Array }
  | { readonly type: 'D'; readonly value: { readonly scale: number; readonly digits: number } }
  | { readonly type: 'A'; readonly value: readonly FieldValue[] }
  | { readonly type: 'F'; readonly value: FieldTable }
  | { readonly type: 'V'; readonly value: null };

/** The fields in the order of the wire. A name may occur twice; the first one counts. */
export type FieldTable = readonly (readonly [name: string, value: FieldValue])[];

/** The properties of class `basic`. One that the message does not have is undefined. */
export interface Properties {
  readonly contentType?: string | undefined;
  readonly contentEncoding?: string | undefined;
  readonly headers?: FieldTable | undefined;
  readonly deliveryMode?: number | undefined;
  readonly priority?: number | undefined;
  readonly correlationId?: string | undefined;
  readonly replyTo?: string | undefined;
  readonly expiration?: string | undefined;
  readonly messageId?: string | undefined;
  /** Seconds since the epoch. */
  readonly timestamp?: bigint | undefined;
  readonly type?: string | undefined;
  readonly userId?: string | undefined;
  readonly appId?: string | undefined;
  readonly clusterId?: string | undefined;
}

export function fieldOf(table: FieldTable | undefined, name: string): FieldValue | undefined {
  return table?.find(([known]) => known === name)?.[1];
}

/** Replaces the field, or adds it at the end. Null removes it. */
export function withField(table: FieldTable | undefined, name: string, value: FieldValue | null): FieldTable {
  const others = (table ?? []).filter(([known]) => known !== name);
  return value === null ? others : [...others, [name, value]];
}

export function textField(text: string): FieldValue {
  return { type: 'S', value: Buffer.from(text) };
}

export function longField(value: number): FieldValue {
  return { type: 'l', value: BigInt(value) };
}

/** Returns undefined unless the value is a long string. */
export function textOf(field: FieldValue | undefined): string | undefined {
  return field?.type === 'S' ? Buffer.from(field.value.buffer, field.value.byteOffset, field.value.length).toString() : undefined;
}

/** Returns undefined unless the value is an integer of any width. One beyond 2^53 is rounded. */
export function integerOf(field: FieldValue | undefined): number | undefined {
  return field !== undefined && 'bBsuIil'.includes(field.type) ? Number(field.value) : undefined;
}
