/*
  Builds the container image without an engine, a registry or root:

    node deploy/image/build.js FILE.tar

  The file is an archive for `docker load`, which Podman, containerd and skopeo also read. It depends only on the sources, Node, the
  compiler, the system's libraries and SOURCE_DATE_EPOCH (default 0).
*/

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { imageConfigOf } from './image-config.js';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const SECONDS = Number(process.env.SOURCE_DATE_EPOCH ?? 0);

/** @param {string} archive @param {string} folder @param {string} owner uid:gid. @param {string[]} args */
function tar(archive, folder, owner, ...args) {
  const [user, group] = owner.split(':');
  const fixed = ['--format=gnu', '--sort=name', `--mtime=@${SECONDS}`, '--numeric-owner', `--owner=${user}`, `--group=${group}`];
  execFileSync('tar', ['--file', archive, '--directory', folder, ...fixed, ...args], { stdio: 'pipe' });
}

/** @param {Buffer | string} content @returns {string} */
function sha256(content) {
  return createHash('sha256').update(content).digest('hex');
}

/** @param {string} work @param {string} user who owns /data; a new volume inherits that. @returns {Buffer} the layer, uncompressed. */
function buildLayer(work, user) {
  const root = path.join(work, 'root');
  const archive = path.join(work, 'layer.tar');
  execFileSync(process.execPath, [path.join(HERE, 'assemble.js'), root], { stdio: 'inherit' });
  const ownedByRoot = fs.readdirSync(root).filter((name) => name !== 'data');
  tar(archive, root, user, '--create', 'data');
  tar(archive, root, '0:0', '--append', ...ownedByRoot.sort());
  return fs.readFileSync(archive);
}

/** @param {string} target @param {string} work an empty folder. */
function buildImage(target, work) {
  fs.accessSync(path.dirname(target), fs.constants.W_OK);
  const { version } = JSON.parse(fs.readFileSync(path.join(HERE, '../../package.json'), 'utf8'));
  const name = `robustmq:${version}`;
  const settings = imageConfigOf(fs.readFileSync(path.join(HERE, 'Dockerfile'), 'utf8'));
  const content = buildLayer(work, settings.User);
  const created = new Date(SECONDS * 1000).toISOString();
  const layer = gzipSync(content);
  const config = JSON.stringify({
    created,
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: settings,
    rootfs: { type: 'layers', diff_ids: [`sha256:${sha256(content)}`] },
    history: [{ created, created_by: 'deploy/image/build.js' }],
  });
  const configFile = `${sha256(config)}.json`;
  const layerFile = `${sha256(layer)}.tar.gz`;
  const manifest = JSON.stringify([{ Config: configFile, RepoTags: [name, 'robustmq:latest'], Layers: [layerFile] }]);
  const files = { 'manifest.json': manifest, [configFile]: config, [layerFile]: layer };
  for (const [file, bytes] of Object.entries(files)) fs.writeFileSync(path.join(work, file), bytes);
  tar(target, work, '0:0', '--create', '--mode=644', ...Object.keys(files));
  const [packed, unpacked] = [layer.length, content.length].map((bytes) => (bytes / 1e6).toFixed(1));
  process.stdout.write(`${name} sha256:${sha256(config)}: ${packed} MB packed, ${unpacked} MB unpacked, Node ${process.version}\n`);
}

const [target, ...extra] = process.argv.slice(2);
if (!target || target.startsWith('-') || extra.length > 0) {
  process.stderr.write('Usage: node deploy/image/build.js FILE.tar\n');
  process.exit(2);
}
const work = fs.mkdtempSync(path.join(os.tmpdir(), 'robustmq-image-'));
try {
  buildImage(path.resolve(target), work);
} catch (error) {
  process.stderr.write(`Cannot build the image: ${error.message}\n`);
  process.exitCode = 1;
} finally {
  fs.rmSync(work, { recursive: true, force: true });
}
