import { channel } from 'node:diagnostics_channel';
import { inspect } from 'node:util';
import type { LogFields, Logger, LogLevel } from '../../src/base/logger.js';

/* The runner keeps the last lines that brokers log, and prints them when a test fails (bin/testing/run-files.mjs). */

const LOG_LINES = channel('robustmq:test-log');

export function reportLogLine(line: string): void {
  LOG_LINES.publish(line);
}

export function reportLogRecord(level: LogLevel, event: string, sentence: string, fields?: LogFields): void {
  reportLogLine(`${level} ${event}: ${sentence}${fields?.error === undefined ? '' : ` ${inspect(fields.error)}`}`);
}

/** The logger of a broker in the test's own process, if the test does not read its log. */
export const FAILURE_LOGGER: Logger = {
  trace: () => {},
  debug: () => {},
  info: (...record) => reportLogRecord('info', ...record),
  warn: (...record) => reportLogRecord('warn', ...record),
  error: (...record) => reportLogRecord('error', ...record),
  fatal: (...record) => reportLogRecord('fatal', ...record),
  isEnabled: (level) => level !== 'trace' && level !== 'debug',
  child: () => FAILURE_LOGGER,
};
