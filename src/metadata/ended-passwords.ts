import type { CommandEnvelope } from './catalogue/commands.js';

/**
 * Removes an old password whose validity has ended from a command that writes a user. The catalogue's rules read no clock, so this is done
 * before the command is proposed.
 */
export function withoutEndedPassword(envelope: CommandEnvelope, nowMs: number): CommandEnvelope {
  const { command } = envelope;
  if (command.kind !== 'put-user') return envelope;
  const { oldPassword, ...value } = command.value;
  return oldPassword === undefined || oldPassword.untilMs > nowMs ? envelope : { ...envelope, command: { ...command, value } };
}
