import { runCtl } from './launcher/ctl/run.js';
import { checkLane, lanesOnDisk } from './runtime/core/data-directory/journal-check.js';
import { QUESTIONS } from './runtime/operations/operators/answers/all-answers.js';

/*
  robust-ctl: does one verb of the operator's command line. Started by `bin/robust-ctl`, which has checked the platform and the build.
*/
void runCtl({
  args: process.argv.slice(2),
  journal: { lanesOnDisk: (path) => lanesOnDisk(path), checkLane: (...lane) => checkLane(...lane) },
  saveBackup: async (settings, request) => (await import('./runtime/operations/backup/save-backup.js')).saveBackup(settings, request),
  questions: () => QUESTIONS.slice(),
}).then((exitCode) => {
  process.exitCode = exitCode;
});
