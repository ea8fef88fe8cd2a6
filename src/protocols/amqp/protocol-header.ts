export const HEADER_BYTES = 8;

/** The wire that serves a protocol header, or the header with which it is refused. */
export type HeaderChoice = 'classic' | 'standard' | Uint8Array;

const NAME = Buffer.from('AMQP');
const CLASSIC_HEADER = Buffer.from('AMQP\x00\x00\x09\x01', 'latin1');
const SASL_HEADER = Buffer.from('AMQP\x03\x01\x00\x00', 'latin1');

/** Chooses as RabbitMQ does. See AMQP 0-9-1 §4.2.2 and AMQP 1.0 §2.2. */
export function chooseWire(header: Buffer): HeaderChoice {
  if (!header.subarray(0, NAME.length).equals(NAME)) return SASL_HEADER;
  switch (header.readUInt32BE(NAME.length)) {
    case 0x00_00_09_01:
    case 0x01_01_00_09: // AMQP 0-9.
      return 'classic';
    case 0x03_01_00_00:
    case 0x00_01_00_00: // Without SASL.
      return 'standard';
    default:
      return header[4] === 0 && header[5] === 0 && header[6] >= 9 ? CLASSIC_HEADER : SASL_HEADER;
  }
}
