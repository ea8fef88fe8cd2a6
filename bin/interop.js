'use strict';

/*
  npm run interop [-- CLIENT...]: clients that others wrote do real jobs with a broker of this build (test/interop/README.md). They come from the registries of
  their languages into node_modules/.cache, so the first run takes minutes. A client whose language is not installed is left out, and named.

    KAFKA_BROKER=127.0.0.1:9092 npm run interop    with another broker, such as a real Kafka
    npm run interop -- histories                   only the comparison with Apache Kafka
    npm run interop -- share-histories             only the comparison of share groups
    AMQP_PORT=5672 npm run interop -- celery       with another AMQP broker on 127.0.0.1, such as a real RabbitMQ
    npm run interop -- amqp-histories              only the comparison with RabbitMQ
    ROCKETMQ_PORTS=9876,8081 npm run interop       with another RocketMQ on 127.0.0.1: the ports of its name server and of gRPC
*/

const { spawn, spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { startApacheKafka } = require('./apache-kafka.js');
const { buildIfStale, ROOT } = require('./build.js');

const SOURCES = path.join(ROOT, 'test/interop');
const CACHE = path.join(ROOT, 'node_modules/.cache/interop');
const JOB_MS_MAX = 300_000;
/** The first time it comes from a registry, and is compiled. */
const INSTALL_MS_MAX = 900_000;
const HISTORIES = 'histories';
const SHARE_HISTORIES = 'share-histories';
const AMQP_HISTORIES = 'amqp-histories';
const REFERENCE_VERSION = '4.4.0';

const go = (name) => ({
  needs: 'go',
  install: [['go', 'build', '-o', path.join(CACHE, name, 'client'), '.']],
  jobs: [[path.join(CACHE, name, 'client')]],
});
const node = (name) => ({
  needs: 'npm',
  copies: true,
  install: [['npm', 'install', '--no-audit', '--no-fund', '--loglevel=error']],
  jobs: [['node', path.join(CACHE, name, 'main.mjs')]],
});
const python = (name) => ({
  needs: 'python3',
  install: [
    ['python3', '-m', 'venv', '--clear', path.join(CACHE, name)],
    [path.join(CACHE, name, 'bin/pip'), 'install', '--quiet', '-r', 'requirements.txt'],
  ],
  jobs: [[path.join(CACHE, name, 'bin/python'), '-B', 'main.py']],
});
/** Main.java, with the packages of the pom.xml beside it. */
const maven = (name) => ({
  needs: 'mvn',
  install: [['mvn', '-B', '-q', 'dependency:copy-dependencies', `-DoutputDirectory=${path.join(CACHE, name)}`]],
  jobs: [['java', '-cp', `${path.join(CACHE, name)}/*`, 'Main.java']],
});

function copyPackages(version, folder) {
  return ['mvn', '-B', '-q', `-Dkafka.version=${version}`, 'dependency:copy-dependencies', `-DoutputDirectory=${folder}`];
}

/** Java's own tools, from their packages. */
function java(version) {
  const folder = path.join(CACHE, `java-${version}`);
  const tool = (name, ...more) => ['java', '-cp', `${folder}/*`, `org.apache.kafka.tools.${name}`, ...more];
  const at = ['--bootstrap-server', '$BROKER'];
  return {
    needs: 'mvn',
    source: 'java',
    install: [copyPackages(version, folder)],
    jobs: [
      tool('TopicCommand', ...at, '--create', '--topic', '$TOPIC', '--partitions', '4', '--config', 'max.message.bytes=2000000'),
      tool('VerifiableProducer', ...at, '--topic', '$TOPIC', '--max-messages', '1000'),
      tool(
        'VerifiableConsumer',
        ...at,
        '--topic',
        '$TOPIC',
        '--group-id',
        '$TOPIC',
        '--max-messages',
        '1000',
        '--reset-policy',
        'earliest',
      ),
      tool('consumer.group.ConsumerGroupCommand', ...at, '--describe', '--group', '$TOPIC'),
      tool('TopicCommand', ...at, '--describe', '--topic', '$TOPIC'),
    ],
  };
}

const CLIENTS = {
  'franz-go': go('franz-go'),
  sarama: go('sarama'),
  'confluent-kafka': python('confluent-kafka'),
  kafkajs: node('kafkajs'),
  platformatic: node('platformatic'),
  'java-3.9.2': java('3.9.2'),
  'java-4.4.0': java('4.4.0'),
  'java-share': { ...java('4.4.0'), jobs: [['java', '-cp', `${path.join(CACHE, 'java-4.4.0')}/*`, 'ShareGroups.java']] },
};

const AMQP_CLIENTS = {
  celery: python('celery'),
  'spring-amqp': maven('spring-amqp'),
  'rabbitmq-amqp-java': maven('rabbitmq-amqp-java'),
  'rabbitmq-amqp-python': python('rabbitmq-amqp-python'),
  'qpid-proton': python('qpid-proton'),
  'amqp-tools': { needs: 'amqp-publish', install: [], jobs: [['bash', 'main.sh']] },
};

const MQTT_CLIENTS = {
  'node-red': node('node-red'),
  'mosquitto-bridge': {
    needs: 'mosquitto',
    install: [],
    jobs: [['node', '--test-reporter=tap', path.join(ROOT, 'dist/test/interop/mosquitto-bridge/run.js')]],
  },
};

const rocketMqProgram = (name, ...words) => ['node', path.join(ROOT, `dist/test/interop/rocketmq/${name}.js`), ...words];
/** The clients write their logs below the home folder. */
const rocketMqJava = (name) => ['java', `-Duser.home=${path.join(CACHE, name)}`, '-cp', `${path.join(CACHE, name)}/*`];

function javaRemoting(version, jobsOf) {
  const name = `rocketmq-java-${version}`;
  const install = [[...maven(name).install[0], `-Drocketmq.version=${version}`]];
  return { needs: 'mvn', source: 'rocketmq-java', install, jobs: jobsOf(rocketMqJava(name), path.join(CACHE, name)) };
}

const ROCKETMQ_CLIENTS = {
  'rocketmq-java-4.9.3': javaRemoting('4.9.3', (run) => [[...run, 'Main.java']]),
  'rocketmq-java-5.5.0': javaRemoting('5.5.0', (run) => [
    [...run, 'Main.java'],
    rocketMqProgram('example', 'Java', 'Example.java', ...run),
  ]),
  'rocketmq-java-binary': javaRemoting('5.5.0', (run) => [[...run, '-Drocketmq.serialize.type=ROCKETMQ', 'Main.java']]),
  'rocketmq-mqadmin': javaRemoting('5.5.0', (_, folder) => [['bash', 'mqadmin.sh', folder]]),
  'rocketmq-java-grpc': { ...maven('rocketmq-java-grpc'), jobs: [[...rocketMqJava('rocketmq-java-grpc'), 'Main.java']] },
  'rocketmq-spring': {
    ...maven('rocketmq-spring'),
    jobs: [rocketMqProgram('example', 'Spring', 'Example.java', ...rocketMqJava('rocketmq-spring'))],
  },
  'rocketmq-go': { ...go('rocketmq-go'), jobs: [...go('rocketmq-go').jobs, rocketMqProgram('example', 'Go', 'example.go', 'go', 'run')] },
};

async function startBroker() {
  const { FREE_PORTS } = await import('../dist/bench/robust-bench/free-ports.js');
  const { BrokerProcess } = await import('../dist/test/harness/broker-process.js');
  const broker = new BrokerProcess({ defaults: [...FREE_PORTS, 'runtime.shards=3'] });
  await broker.start();
  const listeners = ['kafka.tcp', 'mqtt.tcp', 'amqp.tcp', 'rocketmq.name_server', 'rocketmq.grpc'];
  const [port, mqttPort, amqpPort, ...rocketMqPorts] = listeners.map((name) => broker.portOf(name));
  const stop = () => broker.stop().finally(() => broker.dispose());
  return { address: `127.0.0.1:${port}`, port, mqttPort, amqpPort, rocketMqPorts, stop };
}

/** @returns what it said, if it failed. */
function run([command, ...args], cwd, environment = {}, timeout = JOB_MS_MAX) {
  const filled = args.map((arg) => arg.replace('$BROKER', environment.BROKER).replace('$TOPIC', environment.TOPIC));
  const options = { cwd, env: { ...process.env, ...environment }, encoding: 'utf8', timeout, maxBuffer: 2 ** 28 };
  const { status, stdout, stderr, error } = spawnSync(command, filled, options);
  if (stdout === null) return error.message; // It did not start.
  if (environment.TOPIC !== undefined) process.stdout.write(stdout.replaceAll(/^(?!ok ).*\n/gm, ''));
  return status === 0 ? null : `${error?.message ?? ''}\n${stdout.slice(-3000)}\n${stderr.slice(-3000)}`;
}

function install(name, { source = name, copies = false, install: steps }) {
  const folder = path.join(SOURCES, source);
  fs.mkdirSync(path.join(CACHE, name), { recursive: true });
  if (copies) fs.cpSync(folder, path.join(CACHE, name), { recursive: true });
  for (const step of steps) {
    const fault = run(step, copies ? path.join(CACHE, name) : folder, {}, INSTALL_MS_MAX);
    if (fault !== null) return fault;
  }
  return null;
}

/** Plays seeded histories of requests against a new broker of this build and against Apache Kafka. @returns whether they behave alike. */
async function compareHistories(folder) {
  process.stdout.write(`\n${folder}\n`);
  const stops = [];
  try {
    let reference = process.env.APACHE_KAFKA_PORT;
    if (reference === undefined) {
      if (spawnSync('mvn', ['--version']).error !== undefined) {
        process.stdout.write('skipped: mvn is not installed\n');
        return true;
      }
      const name = `apache-kafka-${REFERENCE_VERSION}`;
      const fault = install(name, { source: 'apache-kafka', install: [copyPackages(REFERENCE_VERSION, path.join(CACHE, name))] });
      if (fault !== null) throw new Error(`Maven could not get Apache Kafka: ${fault}`);
      const { freePort } = await import('../dist/test/harness/free-port.js');
      const [port, controllerPort] = await Promise.all([freePort(), freePort()]);
      stops.push(await startApacheKafka(path.join(CACHE, name), port, controllerPort));
      reference = String(port);
    }
    const broker = await startBroker();
    stops.push(broker.stop);
    const player = spawn('node', [path.join(ROOT, `dist/test/interop/${folder}/run.js`), String(broker.port), reference], {
      stdio: 'inherit',
    });
    return (await new Promise((resolve) => player.once('exit', resolve))) === 0;
  } finally {
    for (const stop of stops) await stop();
  }
}

/** The same for AMQP 0-9-1, against RabbitMQ. */
async function compareAmqpHistories() {
  process.stdout.write(`\n${AMQP_HISTORIES}\n`);
  const { RABBITMQ_PORT: given } = process.env;
  const rabbitmq = (verb) =>
    spawnSync(path.join(ROOT, 'test/clients/amqp/rabbitmq.sh'), [verb, path.join(CACHE, 'rabbitmq')], { stdio: 'inherit' }).status;
  const status = given === undefined ? rabbitmq('start') : 0;
  if (status === 3) process.stdout.write('skipped: RabbitMQ could not be installed\n');
  if (status !== 0) return status === 3;
  let broker;
  try {
    broker = await startBroker();
    const player = spawn('node', [path.join(ROOT, 'dist/test/interop/amqp-histories/run.js'), String(broker.amqpPort), given ?? '25672'], {
      stdio: 'inherit',
    });
    // RabbitMQ has a process group of its own, and would outlive a signal that ends this process.
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => player.kill());
    return (await new Promise((resolve) => player.once('exit', resolve))) === 0;
  } finally {
    await broker?.stop();
    if (given === undefined) rabbitmq('stop');
  }
}

async function main() {
  if (!buildIfStale(false)) throw new Error('RMQ-1007 build failed (see above).');
  const wanted = process.argv.slice(2);
  const known = [
    ...Object.keys(CLIENTS),
    ...Object.keys(MQTT_CLIENTS),
    ...Object.keys(AMQP_CLIENTS),
    ...Object.keys(ROCKETMQ_CLIENTS),
    HISTORIES,
    SHARE_HISTORIES,
    AMQP_HISTORIES,
  ];
  const unknown = wanted.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`${unknown} is none of ${known.join(', ')}`);
  const { KAFKA_BROKER: given, AMQP_PORT: givenAmqpPort } = process.env;
  const rocketMqPorts = process.env.ROCKETMQ_PORTS?.split(',');
  const isForeign = (given ?? givenAmqpPort ?? rocketMqPorts) !== undefined;
  const broker = isForeign ? { address: given, amqpPort: givenAmqpPort, rocketMqPorts, stop: async () => {} } : await startBroker();
  const failed = [];
  for (const [name, client] of Object.entries({ ...CLIENTS, ...MQTT_CLIENTS, ...AMQP_CLIENTS, ...ROCKETMQ_CLIENTS })) {
    if (wanted.length > 0 && !wanted.includes(name)) continue;
    if (name in MQTT_CLIENTS && isForeign) continue;
    const isRocketMq = name in ROCKETMQ_CLIENTS;
    if ((isRocketMq ? broker.rocketMqPorts : name in AMQP_CLIENTS ? broker.amqpPort : broker.address) === undefined) continue;
    process.stdout.write(`\n${name}\n`);
    if (spawnSync(client.needs, ['version']).error !== undefined) {
      process.stdout.write(`skipped: ${client.needs} is not installed\n`);
      continue;
    }
    const environment = {
      BROKER: broker.address,
      MQTT_PORT: String(broker.mqttPort),
      AMQP_PORT: String(broker.amqpPort),
      NAMESRV_ADDR: `127.0.0.1:${broker.rocketMqPorts?.[0]}`,
      ROCKETMQ_ENDPOINTS: `127.0.0.1:${broker.rocketMqPorts?.[1]}`,
      TOPIC: `interop-${name.replaceAll('.', '-')}-${Date.now()}`,
    };
    const cwd = client.copies ? path.join(CACHE, name) : path.join(SOURCES, client.source ?? name);
    const jobs = isRocketMq ? [rocketMqProgram('prepare'), ...client.jobs] : client.jobs;
    const faults = [install(name, client), ...jobs.map((job) => () => run(job, cwd, environment))];
    for (const fault of faults) {
      const told = typeof fault === 'function' ? fault() : fault;
      if (told === null) continue;
      process.stdout.write(`${told}\n`);
      failed.push(name);
      break;
    }
  }
  await broker.stop();
  const compares = (name) => (wanted.length === 0 ? !isForeign : wanted.includes(name));
  for (const name of [HISTORIES, SHARE_HISTORIES]) if (compares(name) && !(await compareHistories(name))) failed.push(name);
  if (compares(AMQP_HISTORIES) && !(await compareAmqpHistories())) failed.push(AMQP_HISTORIES);
  process.stdout.write(failed.length === 0 ? '\nall did their jobs\n' : `\nfailed: ${failed.join(', ')}\n`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}

main().catch((error) => {
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
});
