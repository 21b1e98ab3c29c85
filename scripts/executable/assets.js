// Prepares what goes into the single executable: the launcher of src/entry/executable, and the program as
// compressed assets.
import { createHash } from 'node:crypto'
import { copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { crc32, deflateRawSync } from 'node:zlib'
import { buildSync } from 'esbuild'
import { INDEX_ASSET } from '../../src/entry/executable/unpack.ts'
import { programFiles } from '../program-files.js'
import { npm } from './targets.js'

const OWN_PACKAGES = 'own-packages.cjs'
const THREAD = /^dist\/program\/[^/]+-thread\.cjs$/

/** Returns a file of src/entry/executable with all that it imports as one CommonJS script. */
function script(name) {
  const options = { bundle: true, write: false, platform: 'node', format: 'cjs', target: 'node26' }
  return Buffer.from(
    buildSync({ ...options, entryPoints: [`src/entry/executable/${name}.ts`] }).outputFiles[0].contents,
  )
}

/** Returns the program with the native packages of the target, which npm installs into `stage`. */
function filesFor({ platform, arch }, stage) {
  for (const file of ['package.json', 'package-lock.json']) copyFileSync(file, join(stage, file))
  const system = [`--os=${platform}`, `--cpu=${arch}`, ...(platform === 'linux' ? ['--libc=glibc'] : [])]
  npm(['ci', '--prefix=.', '--omit=dev', '--ignore-scripts', '--no-audit', '--no-fund', ...system], stage)
  const otherPlatforms = new RegExp(`/prebuilds/(?!${platform}-${arch}/)|\\.bare$|-musl/`)
  const files = Object.entries(programFiles(stage, (folder) => existsSync(join(stage, folder))))
  const preload = Buffer.from(`'use strict';require('../../${OWN_PACKAGES}');`)
  return files
    .filter(([path]) => !otherPlatforms.test(path))
    .map(([path, content]) => [path, THREAD.test(path) ? Buffer.concat([preload, content]) : content])
}

/** Writes the launcher and the assets into `stage`, and returns the fields that name them in Node's configuration. */
export function writeAssets(target, stage, version, nodeLicense) {
  const files = [
    ...filesFor(target, stage),
    [OWN_PACKAGES, script('own-packages')],
    ['LICENSE', readFileSync('LICENSE')],
    ['NODE-LICENSE', readFileSync(nodeLicense)],
  ]
  const hash = createHash('sha256')
  const assets = { [INDEX_ASSET]: INDEX_ASSET }
  for (const [number, [path, content]] of files.entries()) {
    hash.update(`${path}\0${content.length}\0`).update(content)
    assets[path] = `asset-${number}`
    writeFileSync(join(stage, assets[path]), deflateRawSync(content))
  }
  const index = {
    name: `${version}-${target.name}-${hash.digest('hex').slice(0, 16)}`,
    files: files.map(([path, content]) => ({ path, size: content.length, checksum: crc32(content) })),
  }
  writeFileSync(join(stage, INDEX_ASSET), JSON.stringify(index))
  writeFileSync(join(stage, 'odradek'), script('main'))
  return { main: 'odradek', assets }
}
