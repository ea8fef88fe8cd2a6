/* Reads the configuration of the image from the last stage of the Dockerfile. It knows only the forms that are used there. */

const HEALTH_CHECK = /^--interval=(\d+)s --timeout=(\d+)s --start-period=(\d+)s --retries=(\d+) CMD (\[.*\])$/;
const NANOSECONDS_PER_SECOND = 1e9;

/** The fields that each instruction sets. @type {Record<string, (text: string, before: object) => object>} */
const INSTRUCTIONS = {
  LABEL: (text, { Labels }) => ({ Labels: { ...Labels, ...Object.fromEntries([pairOf(text)]) } }),
  ENV: (text, { Env = [] }) => ({ Env: [...Env, pairOf(text).join('=')] }),
  USER: (text) => ({ User: text }),
  WORKDIR: (text) => ({ WorkingDir: text }),
  VOLUME: (text, { Volumes }) => ({ Volumes: { ...Volumes, ...setOf(JSON.parse(text)) } }),
  EXPOSE: (text, { ExposedPorts }) => ({ ExposedPorts: { ...ExposedPorts, ...setOf(text.split(' ').map((port) => `${port}/tcp`)) } }),
  STOPSIGNAL: (text) => ({ StopSignal: text }),
  ENTRYPOINT: (text) => ({ Entrypoint: JSON.parse(text) }),
  CMD: (text) => ({ Cmd: JSON.parse(text) }),
  HEALTHCHECK: (text) => {
    const parts = groupsOf(HEALTH_CHECK, text);
    const [Interval, Timeout, StartPeriod] = parts.slice(0, 3).map((seconds) => Number(seconds) * NANOSECONDS_PER_SECOND);
    return { Healthcheck: { Test: ['CMD', ...JSON.parse(parts[4])], Interval, Timeout, StartPeriod, Retries: Number(parts[3]) } };
  },
};

/** @param {string} dockerfile its text. @returns {object} the field `config` of an OCI image configuration. */
export function imageConfigOf(dockerfile) {
  const [stage] = groupsOf(/\nFROM scratch\nCOPY --from=build \/image\/ \/\n(.*)/s, dockerfile.replaceAll('\r', ''));
  const instruction = new RegExp(`^(${Object.keys(INSTRUCTIONS).join('|')}) (.*)$`);
  const config = {};
  for (const line of stage.split('\n').filter((text) => !/^(#|$)/.test(text))) {
    const [name, text] = groupsOf(instruction, line);
    Object.assign(config, INSTRUCTIONS[name](text, config));
  }
  return config;
}

/** @param {RegExp} form @param {string} text @returns {string[]} */
function groupsOf(form, text) {
  const match = form.exec(text);
  if (match === null) throw new Error(`this part of the Dockerfile does not have the form ${form}: ${text}`);
  return match.slice(1);
}

/** @param {string} text @returns {string[]} the name and the value. */
function pairOf(text) {
  return groupsOf(/^([\w.]+)="([^"$\\]*)"$/, text);
}

/** @param {string[]} keys @returns {object} a set as Go writes it in JSON. */
function setOf(keys) {
  return Object.fromEntries(keys.map((key) => [key, {}]));
}
