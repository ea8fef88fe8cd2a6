import { statSync } from 'node:fs';
import { systemCodeOf } from '../base/errors.js';
import type { Environment } from './secret-sources.js';

/** Matches a file of the container image or the Debian package, and captures the root that it is installed in. */
const SYSTEM_INSTALLATION = /^(.*)\/usr\/lib\/robustmq\/dist\//;

/**
 * The settings file of a command that names none. Only a system installation looks in /etc: a checkout or an npm installation on the same
 * machine keeps its built-in settings, and cannot stop or change the system's broker by accident.
 * @param modulePath a file of the running program.
 */
export function defaultSettingsFile(environment: Environment, modulePath: string): string | null {
  const named = environment.ROBUST_MQ_CONFIG;
  if (named !== undefined) return named === '' ? null : named;
  const root = SYSTEM_INSTALLATION.exec(modulePath)?.[1];
  if (root === undefined) return null;
  const path = `${root}/etc/robustmq/server.toml`;
  try {
    statSync(path);
    return path;
  } catch (error) {
    // A file that this user may not read is reported when it is opened. Skipping it would select another broker.
    return systemCodeOf(error) === 'ENOENT' ? null : path;
  }
}
