import type { RetainedLimitsOf } from '../../../broker/topics/retained/retained-messages.js';
import type { ThreadCatalogue } from '../../core/threads/thread-catalogue.js';

const NO_LIMITS = { messagesMax: 0, bytesMax: 0, payloadBytesMax: 0, expiryMs: 0 } as const;

/** The limits of a tenant's retained messages: its retained settings, and its quota if that allows fewer messages. */
export function retainedLimits(catalogue: ThreadCatalogue): RetainedLimitsOf {
  return (tenant) => {
    const settings = catalogue.reader.get('retained-settings', { tenant });
    const quota = catalogue.reader.get('tenant', { name: tenant })?.quotas.retained ?? 0;
    if (quota === 0 && settings === null) return null;
    const { messagesMax, bytesMax, payloadBytesMax, expiryMs } = settings ?? NO_LIMITS;
    // In the catalogue 0 is no limit, but a store takes it for no message at all.
    const allowed = Math.min(messagesMax || Number.MAX_SAFE_INTEGER, quota || Number.MAX_SAFE_INTEGER);
    return { messagesMax: allowed, bytesMax, payloadBytesMax, expiryMs };
  };
}
