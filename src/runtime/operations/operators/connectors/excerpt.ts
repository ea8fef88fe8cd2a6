import type { RecordExcerpt } from '../../../../admin/questions/connector-forms.js';
import type { ShownRecord } from '../../../../connectors/control/ports.js';

/** The payload as text if it is UTF-8, and otherwise in base64. A payload that was cut may end within a character. */
export function shownPayload({ payload, payloadBytes }: ShownRecord): Pick<RecordExcerpt, 'payload' | 'encoding'> {
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  try {
    return { payload: decoder.decode(payload, { stream: payloadBytes > payload.length }), encoding: 'text' };
  } catch {
    return { payload: Buffer.from(payload).toString('base64'), encoding: 'base64' };
  }
}
