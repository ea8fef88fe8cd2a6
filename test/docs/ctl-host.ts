import { createServer, type Socket } from 'node:net';
import { runCtl } from '../../src/launcher/ctl/run.js';
import { checkLane, lanesOnDisk } from '../../src/runtime/core/data-directory/journal-check.js';
import { saveBackup } from '../../src/runtime/operations/backup/save-backup.js';
import { QUESTIONS } from '../../src/runtime/operations/operators/answers/all-answers.js';

/*
  robust-ctl for many commands one after another in one process: to start one for each would be nearly all of the work. A shell asks over a connection:

    --> count of arguments, folder, arguments, each behind it a 0
    <-- exit code, line feed, output
*/

/** The folder is the process's, so there is one command at a time. */
let queue: Promise<void> = Promise.resolve();

const server = createServer({ allowHalfOpen: true }, (socket) => {
  let text = '';
  socket.setEncoding('utf8').on('data', (part: string) => {
    text += part;
    const [count, folder, ...args] = text.split('\0');
    if (args.length > Number(count)) queue = queue.then(() => answer(socket, folder, args.slice(0, -1)));
  });
});

async function answer(socket: Socket, folder: string, args: readonly string[]): Promise<void> {
  let text = '';
  const take = (part: string): void => {
    text += part;
  };
  process.chdir(folder);
  const code = await runCtl({
    args,
    saveBackup,
    questions: () => QUESTIONS,
    journal: { lanesOnDisk, checkLane },
    terminal: {
      out: async (part) => take(part),
      err: take,
      isInteractive: false,
      hasProgress: false,
      signal: new AbortController().signal,
      confirm: async () => false,
      secret: async () => '',
    },
  });
  socket.end(`${code}\n${text}`);
}

server.listen(0, '127.0.0.1', () => {
  const address = server.address();
  process.stdout.write(`${typeof address === 'object' ? address?.port : ''}\n`);
});
