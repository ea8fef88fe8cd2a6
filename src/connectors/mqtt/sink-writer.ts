import { BadValue } from '../../base/values.js';
import { isDeliverableText } from '../../wire/utf8.js';
import { dial, endpointOf, refusePath, usesTls } from '../messaging/endpoint.js';
import { bufferOf, contentTypeOfRow, hasPlaceholders, headersOfRow, headerTable, ID_HEADER, lifetimeMsOf } from '../messaging/outgoing.js';
import { type Batch, type Refusal, Refused, type Row, type SinkWriter, type Target, Unavailable } from '../ports.js';
import { bodyOfRow, convertRows, keyOfRow } from '../rows/row.js';
import { compileTemplate } from '../rows/template.js';
import { PACKET_TOO_LARGE, SinkConnection } from './sink-connection.js';
import type { MqttSinkOptions } from './sink-type.js';
import type { OutgoingMessage } from './wire-client.js';

const FIELD_BYTES_MAX = 65_535;
const EXPIRY_SECONDS_MAX = 2 ** 32 - 1;
const FAILED_FROM = 0x80;
/** The reason codes of PUBACK that a retry would meet again. */
const TOPIC_FAULTS: ReadonlyMap<number, string> = new Map([
  [0x87, 'the user may not publish to the topic'],
  [0x90, 'the broker does not accept the name of the topic'],
]);
const MESSAGE_FAULTS: ReadonlyMap<number, string> = new Map([
  [PACKET_TOO_LARGE, 'the message is larger than the broker allows'],
  [0x99, 'the broker does not accept the format of the payload'],
]);

export class MqttSinkWriter implements SinkWriter {
  readonly takesRawPayloads = true;
  readonly dropsExpired = true;
  readonly #target: Target<MqttSinkOptions>;
  readonly #topicOf: (row: Row) => string;
  #connection: SinkConnection | null = null;
  #isClosed = false;

  static async open(target: Target<MqttSinkOptions>): Promise<MqttSinkWriter> {
    refusePath(target.url);
    const writer = new MqttSinkWriter(target);
    await writer.#connect();
    return writer;
  }

  private constructor(target: Target<MqttSinkOptions>) {
    this.#target = target;
    this.#topicOf = compileTemplate(target.options.topic);
  }

  async check(): Promise<readonly string[]> {
    const { version, retain } = this.#target.options;
    const { offer } = await this.#connect();
    if (version !== '5') return ['MQTT 3.1.1 cannot report a refusal: the broker may acknowledge and drop what the user may not publish.'];
    return offer.isRetainAvailable || retain === 'false' ? [] : ['The broker does not retain messages.'];
  }

  get readKeys(): SinkWriter['readKeys'] {
    const { retain } = this.#target.options;
    if (retain === 'false') return undefined;
    return async () => (row) => (retain === 'true' || row.record.isRetained ? this.#topicOf(row) : null);
  }

  async write({ rows }: Batch): Promise<readonly Refusal[]> {
    const messages = convertRows(rows, (row) => this.#messageOf(row));
    const codes = await (await this.#connect()).publish(messages);
    return codes.flatMap((code, row) => (code < FAILED_FROM ? [] : [{ row, reason: this.#reasonOf(code) }]));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#connection?.close();
  }

  /** Connects again if the broker has ended the connection, as some do to refuse a message. */
  async #connect(): Promise<SinkConnection> {
    if (this.#connection?.isOpen) return this.#connection;
    const target = this.#target;
    const connection = new SinkConnection(await dial(target, endpointOf(target.url, usesTls(target) ? 8883 : 1883)), target);
    this.#connection = connection;
    try {
      if (this.#isClosed) throw new Unavailable('the connection was closed');
      await connection.logIn();
      return connection;
    } catch (error) {
      connection.close();
      throw error instanceof Refused ? new Error('the broker does not accept the CONNECT packet', { cause: error }) : error;
    }
  }

  /** @throws if the message is not to blame. */
  #reasonOf(code: number): string {
    const reason = MESSAGE_FAULTS.get(code) ?? TOPIC_FAULTS.get(code);
    if (reason === undefined) throw new Unavailable(`the broker refused a message with the reason code 0x${code.toString(16)}`);
    if (TOPIC_FAULTS.has(code) && !hasPlaceholders(this.#target.options.topic)) throw new Error(reason);
    return reason;
  }

  #messageOf(row: Row): OutgoingMessage {
    const { retain, version, payload_bytes } = this.#target.options;
    const payload = bufferOf(bodyOfRow(row));
    if (payload.length > payload_bytes) throw new BadValue(`the payload has more than ${payload_bytes} bytes`);
    return {
      topic: topicOf(Buffer.from(this.#topicOf(row)), 'the topic'),
      payload,
      qos: 1,
      retain: retain === 'keep' ? row.record.isRetained : retain === 'true',
      properties: version === '5' ? propertiesOf(row) : undefined,
    };
  }
}

function propertiesOf(row: Row): OutgoingMessage['properties'] {
  const { responseTopic = null, correlationData = null } = row.isPlain ? row.record : {};
  if ((correlationData?.length ?? 0) > FIELD_BYTES_MAX) throw new BadValue(`the correlation data has more than ${FIELD_BYTES_MAX} bytes`);
  const contentType = contentTypeOfRow(row);
  const headers = headersOfRow(row).map(([name, value]) => [textOf(Buffer.from(name), 'a header'), textOf(value, 'a header')] as const);
  const lifetimeMs = lifetimeMsOf(row);
  return {
    ...(lifetimeMs !== null && { messageExpiryInterval: Math.min(Math.ceil(lifetimeMs / 1000), EXPIRY_SECONDS_MAX) }),
    userProperties: headerTable([...headers, [ID_HEADER, keyOfRow(row)]]),
    ...(contentType !== null && { contentType: textOf(contentType, 'the content type') }),
    ...(responseTopic !== null && { responseTopic: topicOf(responseTopic, 'the response topic') }),
    ...(correlationData !== null && { correlationData: bufferOf(correlationData) }),
  };
}

function topicOf(bytes: Uint8Array, what: string): string {
  const topic = textOf(bytes, what);
  if (topic === '' || /[+#]/.test(topic)) throw new BadValue(`${what} is empty or has a wildcard`);
  return topic;
}

function textOf(bytes: Uint8Array, what: string): string {
  if (bytes.length > FIELD_BYTES_MAX || !isDeliverableText(bytes, 0, bytes.length))
    throw new BadValue(`${what} must be at most ${FIELD_BYTES_MAX} bytes of UTF-8 without control characters`);
  return bufferOf(bytes).toString();
}
