import { runThread } from '../src/runtime/core/threads/hand-over.js';
import { isConnectorHandOver, runConnectors } from '../src/runtime/serving/connectors/thread.js';

/* A connector thread. runtime/serving/connectors/connector-threads.ts starts it when a node first needs one. */
runThread(isConnectorHandOver, runConnectors);
