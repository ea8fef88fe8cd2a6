import { faultOfUserName } from '../../../base/access-actions.js';
import { faultOfNamePattern } from '../../../base/name-pattern.js';
import { isSeparateTenantName } from '../../../base/tenant-names.js';
import { faultOfRewrite } from '../../../broker/topics/rewrite/rewrite-rule.js';
import { patternsOf } from '../../../metadata/catalogue/apply-amqp.js';
import type { Command } from '../../../metadata/catalogue/commands.js';

/** Later ones are no dates. */
const MS_MAX = 8.64e15;

/**
 * What is wrong with a change that the catalogue itself does not look at, because a protocol knows it, or because it would be right at another
 * time; in words. Null: nothing.
 */
export function faultOfCommand(command: Command, nowMs: number): string | null {
  switch (command.kind) {
    case 'put-tenant':
      return isSeparateTenantName(command.value.name) ? null : 'the name must not contain /, + or #, and must not end with $';
    case 'put-topic-rewrite':
      return faultOfRewrite(command.value);
    case 'put-permission':
      return (
        patternsOf(command.value)
          .map(faultOfPattern)
          .find((fault) => fault !== null) ?? null
      );
    case 'put-user':
      return faultOfUserName(command.value.name);
    case 'put-access':
      return command.user === undefined ? null : faultOfUserName(command.user.name);
    case 'put-ban':
      return faultOfEnd(command.value.untilMs, nowMs);
    case 'put-api-token':
      return faultOfEnd(command.value.endsAtMs, nowMs);
    default:
      return null;
  }
}

/** @param untilMs 0: never. */
function faultOfEnd(untilMs: number, nowMs: number): string | null {
  if (untilMs === 0 || untilMs > nowMs) return null;
  const isSeconds = untilMs < nowMs / 100 && untilMs * 1000 > nowMs;
  const when = untilMs < MS_MAX ? new Date(untilMs).toISOString() : String(untilMs);
  return `the end time is in the past: ${when}${isSeconds ? '; the time is in milliseconds' : ''}`;
}

function faultOfPattern(pattern: string): string | null {
  const fault = faultOfNamePattern(pattern);
  return fault === null ? null : `invalid regular expression ${JSON.stringify(pattern.slice(0, 100))}: ${fault}`;
}
