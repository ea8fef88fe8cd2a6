import { PROPERTY } from '../../../wire/frame/constants.js';
import { decodePublishProperties, PublishView } from '../../../wire/frame/frame-view.js';
import { behindProperties, behindProperty, firstPropertyAt, propertiesLengthAt } from '../../../wire/frame/property-walk.js';
import { HEADER } from './header-names.js';
import { type KeptHeaders, RecordHeaders } from './record-headers.js';

const LEADING_BYTES_MAX = 128;
/** The headers have longer names than the properties, and also hold the QoS and the retain flag. */
const HEADERS_BYTES_MAX = 512;
const FLAGS = 0b111;

/**
 * The headers for the flags of a checked MQTT 5 frame and for the properties before its user properties. The devices of a fleet usually
 * send the same ones, so the headers are encoded again only when they differ from those of the frame before.
 */
export class LeadingProperties {
  readonly headers: KeptHeaders = { bytes: new Uint8Array(HEADERS_BYTES_MAX), length: 0, count: 0, fingerprints: [], fingerprintCount: 0 };
  /** The user properties of the frame that was read last lie between these two offsets. */
  usersAt = 0;
  payloadAt = 0;
  readonly #encoder = new RecordHeaders();
  readonly #view = new PublishView(false);
  /** The properties, flags and time from which the headers were made. The time decides the expiry. */
  readonly #leading = new Uint8Array(LEADING_BYTES_MAX);
  #leadingLength = 0;
  #flags = -1;
  #nowMs = 0;

  /** @returns false if those properties are long, or if others follow a user property. */
  read(bytes: Uint8Array, offset: number, length: number, nowMs: number): boolean {
    const lengthAt = propertiesLengthAt(bytes, offset);
    const from = firstPropertyAt(bytes, lengthAt);
    const end = behindProperties(bytes, lengthAt);
    let at = from;
    while (at < end && bytes[at] !== PROPERTY.userProperty) at = behindProperty(bytes, at);
    this.usersAt = at;
    this.payloadAt = end;
    while (at < end && bytes[at] === PROPERTY.userProperty) at = behindProperty(bytes, at);
    if (at < end || this.usersAt - from > LEADING_BYTES_MAX) return false;
    if (!this.#isKnown(bytes, from, bytes[offset] & FLAGS, nowMs)) this.#encode(bytes, offset, length, from, nowMs);
    return true;
  }

  #isKnown(bytes: Uint8Array, from: number, flags: number, nowMs: number): boolean {
    const leading = this.#leading;
    const length = this.usersAt - from;
    if (flags !== this.#flags || nowMs !== this.#nowMs || length !== this.#leadingLength) return false;
    for (let at = 0; at < length; at += 1) if (leading[at] !== bytes[from + at]) return false;
    return true;
  }

  #encode(bytes: Uint8Array, offset: number, length: number, from: number, nowMs: number): void {
    const encoder = this.#encoder;
    const view = this.#view;
    decodePublishProperties(bytes, offset, length, 5, view);
    encoder.begin();
    if (view.qos !== 1) encoder.addNumber(HEADER.qos, view.qos);
    if (view.isRetained) encoder.addText(HEADER.retain, '1');
    encoder.addKnownProperties(view, bytes, nowMs);
    encoder.keep(this.headers);
    this.#flags = bytes[offset] & FLAGS;
    this.#nowMs = nowMs;
    this.#leadingLength = this.usersAt - from;
    for (let at = 0; at < this.#leadingLength; at += 1) this.#leading[at] = bytes[from + at];
  }
}
