import { runCtl } from './launcher/ctl/run.js';
import { checkLane, lanesOnDisk } from './runtime/data-directory/journal-check.js';
import { QUESTIONS } from './runtime/operators/answers/all-answers.js';

/*
  robust-ctl: does one verb of the operator's command line. Started by `bin/robust-ctl`, which has checked the platform and the build.
*/
void runCtl({
  args: process.argv.slice(2),
  journal: { lanesOnDisk: (path) => lanesOnDisk(path), checkLane: (...lane) => checkLane(...lane) },
  saveBackup: async (settings, request) => (await import('./runtime/backup/save-backup.js')).saveBackup(settings, request),
  questions: () => QUESTIONS.slice(),
}).then((exitCode) => {
  process.exitCode = exitCode;
});
