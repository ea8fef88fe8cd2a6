import type { z } from 'zod';
import type { NodeQuestion } from '../../src/admin/questions/question.js';
import type { CtlLine } from '../../src/launcher/ctl/command-line.js';
import { NodeClient } from '../../src/launcher/ctl/node-client.js';
import { checkLane, lanesOnDisk } from '../../src/runtime/core/data-directory/journal-check.js';
import { saveBackup } from '../../src/runtime/operations/backup/save-backup.js';

export interface StubRun {
  /** Null: the command was stopped at a request without a response. */
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
  /** The requests, as they would cross the control socket. */
  readonly asked: readonly NodeQuestion[];
}

/** Runs a command without a broker. @param respond returns the response to a request, or undefined to stop the command there. */
export async function runWithStub({ run, form }: CtlLine, respond: (request: NodeQuestion) => unknown): Promise<StubRun> {
  const asked: NodeQuestion[] = [];
  const stop = new Error('no response');
  class StubNode extends NodeClient {
    override async ask<T>(request: NodeQuestion, schema: z.ZodType<T>): Promise<T> {
      asked.push(JSON.parse(JSON.stringify(request)));
      const response = respond(request);
      if (response === undefined) throw stop;
      return schema.parse(response);
    }
  }
  let [out, err] = ['', ''];
  const terminal = {
    out: async (text: string) => {
      out += text;
    },
    err: (text: string) => {
      err += text;
    },
    isInteractive: false,
    hasProgress: false,
    signal: new AbortController().signal,
    confirm: async () => false,
    secret: async () => '',
  };
  const code = await run({
    node: new StubNode(''),
    form,
    terminal,
    input: { configPath: null, assignments: [] },
    environment: {},
    saveBackup,
    journal: { lanesOnDisk, checkLane },
  }).catch((error: unknown) => {
    if (error === stop) return null;
    throw error;
  });
  return { code, out, err, asked };
}
