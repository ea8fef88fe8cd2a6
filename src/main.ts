import { runCommand } from './launcher/run.js';
import { sendDatagram } from './runtime/main/datagram.js';
import { startByRoles } from './runtime/main/start.js';

/*
  robust-server: does one verb of the command line. Started by `bin/robust-server`, which has checked the platform and the build.
*/
void runCommand({
  args: process.argv.slice(2),
  scriptPath: process.argv[1],
  sendDatagram,
  startNode: startByRoles,
  checkWorld: async (...request) => (await import('./runtime/main/settings-check.js')).faultsOfWorld(...request), // `check` alone needs it.
  restoreBackup: async (...request) => (await import('./runtime/operations/restore/restore-backup.js')).restoreBackup(...request),
  restoreFromStore: async (settings, request) =>
    (await import('./runtime/operations/restore/restore-from-store.js')).restoreFromStore(settings, request),
}).then((exitCode) => {
  process.exitCode = exitCode;
});
