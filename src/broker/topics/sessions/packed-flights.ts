import type { GroupId, Sequence } from '../../../journal/ports.js';

/*
  Deliveries in flight in the progress row of a session (format 17). The row is written for each batch of QoS 2 messages, so an object for
  each delivery would cost more than sending it. The numbers are little-endian:

    packet identifier u16 | log group in the low 14 bits, and state in the high 2 bits, u16 | sequence f64
*/
const FLIGHT_BYTES = 12;
const GROUP_AT = 2;
const SEQUENCE_AT = 4;
const STATE_SHIFT = 14;
const GROUP_MASK = 0x3fff;

export interface PackedFlight {
  readonly packetId: number;
  readonly state: number;
  /** A log group on the disk. */
  readonly group: GroupId;
  readonly sequence: Sequence;
}

export class FlightPacker {
  readonly #bytes: Buffer;
  readonly #numbers: DataView;
  #length = 0;

  constructor(flightsMax: number) {
    this.#bytes = Buffer.allocUnsafe(flightsMax * FLIGHT_BYTES);
    this.#numbers = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.length);
  }

  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  add(packetId: number, state: number, group: GroupId, sequence: Sequence): void {
    const at = this.#length;
    this.#numbers.setUint16(at, packetId, true);
    this.#numbers.setUint16(at + GROUP_AT, group | (state << STATE_SHIFT), true);
    this.#numbers.setFloat64(at + SEQUENCE_AT, sequence, true);
    this.#length = at + FLIGHT_BYTES;
  }
}

/** @throws RangeError if the bytes end within a delivery. */
export function unpackFlights({ buffer, byteOffset, length }: Uint8Array): PackedFlight[] {
  const numbers = new DataView(buffer, byteOffset, length);
  const flights: PackedFlight[] = [];
  for (let at = 0; at < length; at += FLIGHT_BYTES) {
    const word = numbers.getUint16(at + GROUP_AT, true);
    const sequence = numbers.getFloat64(at + SEQUENCE_AT, true);
    flights.push({ packetId: numbers.getUint16(at, true), state: word >>> STATE_SHIFT, group: word & GROUP_MASK, sequence });
  }
  return flights;
}
