import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkClassicFrame } from './classic.js';
import { checkStandardFrame } from './standard.js';

/*
  Frames of a real RabbitMQ and its clients, against our codecs (bin/amqp-vectors.js). The folder has a file for each version of AMQP.
*/

const [folder = '.'] = process.argv.slice(2);
let passed = 0;
let failed = 0;

function check<Case extends { readonly what: string }>(file: string, expectIt: (recorded: Case) => void): void {
  const cases: readonly Case[] = JSON.parse(readFileSync(join(folder, file), 'utf8')).cases;
  for (const [index, recorded] of cases.entries()) {
    try {
      expectIt(recorded);
      passed += 1;
    } catch (error) {
      failed += 1;
      process.stdout.write(`✖ ${file}, case ${index}, ${recorded.what}: ${error instanceof Error ? error.message : String(error)}\n`);
    }
  }
}

check('0-9-1.json', checkClassicFrame);
check('1.0.json', checkStandardFrame);
process.stdout.write(`${passed} frames are read and written as they are, ${failed} are not\n`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;
