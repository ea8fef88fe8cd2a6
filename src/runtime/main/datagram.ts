import { getSystemErrorName } from 'node:util';
import { loadNative } from '../../native/binding.js';

/** Implements `SendDatagram` of the launcher. Node cannot send datagrams to Unix sockets, so it needs the addon. */
export function sendDatagram(address: string, text: string): string | null {
  const native = loadNative();
  if ('unavailable' in native) return native.unavailable;
  const result = native.sendDatagram(Buffer.from(address), Buffer.from(text));
  return result === 0 ? null : getSystemErrorName(result);
}
