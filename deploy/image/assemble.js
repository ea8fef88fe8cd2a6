/*
  Assembles the root file system of the container image in an empty folder, for the Dockerfile and for build.js:

    node deploy/image/assemble.js DIR

  It has the product, the Node that runs this script, and the libraries of this Debian or Ubuntu system that they need. Node has its own
  root certificates and time zones, and glibc has had DNS built in since 2.34, so no further files are needed for those.
*/

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import build from '../../bin/build.js';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const LIBRARIES = `/lib/${os.machine()}-linux-gnu`;
const PROGRAMS = ['robust-server', 'robust-ctl', 'robust-bench'];
const TEXT_FILES = {
  'etc/passwd': 'root:x:0:0:root:/:/sbin/nologin\nrobustmq:x:10001:10001:RobustMQ:/data:/sbin/nologin\n',
  'etc/group': 'root:x:0:\nrobustmq:x:10001:\n',
  'etc/nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files dns\n',
};
const FOLDER_MODES = new Map([
  ['data', 0o750],
  ['tmp', 0o1777],
]);
const EXECUTABLE = /^usr\/bin\/|^usr\/lib\/robustmq\/bin\/robust|\/ld-linux[^/]*$/;

/** @param {string} program @param {string[]} args @returns {string} its output. */
function run(program, ...args) {
  return execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe', env: { ...process.env, LC_ALL: 'C', LD_LIBRARY_PATH: '' } });
}

/** @param {string} root @param {string} file its path in the image. @param {string | Buffer} content */
function write(root, file, content) {
  fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
  fs.writeFileSync(path.join(root, file), content);
}

/** Follows symbolic links. @param {string} root @param {string} source @param {string} file its path in the image. */
function copy(root, source, file = source) {
  write(root, file, fs.readFileSync(source));
}

/** @param {string} root */
function addNode(root) {
  const prefix = path.resolve(process.execPath, '../..');
  const licence = ['LICENSE', 'share/doc/nodejs/LICENSE'].map((name) => path.join(prefix, name)).find((file) => fs.existsSync(file));
  const { node_shared: isShared, node_shared_openssl: sharesOpenSsl } = process.config.variables;
  if (isShared || sharesOpenSsl || licence === undefined)
    throw new Error(`${process.execPath} is not a self-contained Node with its LICENSE. Use a build from nodejs.org.`);
  copy(root, process.execPath, 'usr/bin/node');
  copy(root, licence, 'usr/share/doc/nodejs/copyright');
}

/** @param {string} root @param {string[]} binaries */
function addLibraries(root, binaries) {
  const listing = run('env', `LD_LIBRARY_PATH=${LIBRARIES}`, 'ldd', ...binaries);
  if (listing.includes('not found')) throw new Error(`this system lacks a library:\n${listing}`);
  const packages = new Set();
  for (const library of new Set([...listing.matchAll(/(\/\S+) \(0x/g)].map((match) => match[1]))) {
    const { name, file } = packagedFileOf(library);
    copy(root, file, library);
    packages.add(name);
  }
  for (const name of packages) {
    const copyright = `/usr/share/doc/${name}/copyright`;
    copy(root, copyright);
    const named = fs.readFileSync(copyright, 'utf8').match(/\/usr\/share\/common-licenses\/[\w.-]*\w/g) ?? [];
    for (const licence of named) copy(root, licence);
    // Vulnerability scanners read this folder in images that have no package manager.
    write(root, `var/lib/dpkg/status.d/${name}`, run('dpkg-query', '--status', `${name}:${run('dpkg', '--print-architecture').trim()}`));
  }
  for (const file of ['/etc/os-release', '/etc/debian_version']) copy(root, file);
}

/**
 * Finds the file that Debian installed for a library. The library's link may lead elsewhere, as after the installation of a newer GCC.
 * @param {string} library @returns {{ name: string, file: string }} the package and its file.
 */
function packagedFileOf(library) {
  const lines = run('dpkg-query', '--search', `*${LIBRARIES}/${path.basename(library)}*`)
    .trim()
    .split('\n');
  const owned = lines.map((line) => ({ name: line.split(':')[0], file: line.split(': ')[1] }));
  const found = owned.find(({ file }) => file.replace(/^\/usr/, '').startsWith(LIBRARIES) && fs.lstatSync(file).isFile());
  if (found === undefined) throw new Error(`no Debian package has the library ${library}.`);
  return found;
}

/** Makes modes and times independent of the umask and the clock. @param {string} root */
function normalize(root) {
  const seconds = Number(process.env.SOURCE_DATE_EPOCH ?? 0);
  for (const entry of ['.', ...fs.readdirSync(root, { recursive: true })]) {
    const file = path.join(root, entry);
    fs.chmodSync(file, FOLDER_MODES.get(entry) ?? (EXECUTABLE.test(entry) || fs.statSync(file).isDirectory() ? 0o755 : 0o644));
    fs.utimesSync(file, seconds, seconds);
  }
}

/** @param {string} root */
function assemble(root) {
  if (fs.existsSync(root) && fs.readdirSync(root).length > 0) throw new Error(`${root} is not empty.`);
  if (!fs.existsSync('/etc/debian_version')) throw new Error('this system is not Debian or Ubuntu. Use the Dockerfile.');
  if (!build.buildProgramsIfStale()) throw new Error('the build failed. Run `npm ci`.');
  run(process.execPath, path.join(HERE, '../stage.js'), path.join(root, 'usr/lib/robustmq'));
  addNode(root);
  const addons = fs.readdirSync(root, { recursive: true }).filter((file) => file.endsWith('.node'));
  const binaries = ['usr/bin/node', ...addons].map((file) => path.join(root, file));
  run('strip', ...binaries);
  addLibraries(root, binaries);
  // Git on Windows may check the file out with CRLF, which would break its first line.
  const launcher = fs.readFileSync(path.join(HERE, 'launcher.cjs'), 'utf8').replaceAll('\r', '');
  for (const program of PROGRAMS) write(root, `usr/bin/${program}`, launcher);
  copy(root, path.join(HERE, 'server.toml'), 'etc/robustmq/server.toml');
  for (const [file, text] of Object.entries(TEXT_FILES)) write(root, file, text);
  for (const folder of FOLDER_MODES.keys()) fs.mkdirSync(path.join(root, folder));
  normalize(root);
}

const [target, ...extra] = process.argv.slice(2);
if (!target || target.startsWith('-') || extra.length > 0) {
  process.stderr.write('Usage: node deploy/image/assemble.js DIR\n');
  process.exit(2);
}
try {
  assemble(path.resolve(target));
} catch (error) {
  process.stderr.write(`Cannot assemble the image: ${error.message}\n`);
  process.exitCode = 1;
}
