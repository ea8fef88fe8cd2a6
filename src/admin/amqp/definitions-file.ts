import { BrokerError } from '../../base/errors.js';
import { isReadable } from '../../base/file-text.js';

/** Parses the text of a file of definitions. @throws BrokerError RMQ-1036 that names the file and the line. */
export function parseDefinitionsFile(text: string, fileName: string): unknown {
  const refuse = (why: string, at: number, cure: string): BrokerError => {
    const line = at < 0 ? '' : `, line ${text.slice(0, at).split(/\r\n|\r|\n/).length}`;
    return new BrokerError('RMQ-1036', `(${fileName}${line}: ${why})`, { cure });
  };
  // A name with other letters than were meant would create another queue.
  if (!isReadable(text)) throw refuse('the file is not UTF-8 text', text.indexOf('\ufffd'), 'Save the file as UTF-8');
  try {
    return JSON.parse(text);
  } catch (error) {
    const why = text.trim() === '' ? 'the file is empty' : `not valid JSON: ${error instanceof Error ? error.message : error}`;
    const cure = 'Use the JSON that `rabbitmqctl export_definitions` writes';
    throw refuse(why.replace(/\p{C}/gu, ' '), Number(/position (\d+)/.exec(why)?.[1] ?? -1), cure);
  }
}
