import { isConnectorHandOver, runConnectors } from '../src/runtime/connectors/thread.js';
import { runThread } from '../src/runtime/threads/hand-over.js';

/* A connector thread. runtime/connectors/connector-threads.ts starts it when a node first needs one. */
runThread(isConnectorHandOver, runConnectors);
