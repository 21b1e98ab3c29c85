// The platforms for which an executable is released, and the build of Node that is the base of each executable.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { runScript } from '../run-script.js'

/** The release workflow reads this version, and installs it from Node's makers. */
const NODE_VERSION = '26.15.0'
const SYSTEMS = { linux: 'linux', macos: 'darwin', windows: 'win32' }
const DOWNLOADS = resolve('dist/node')

export const TARGETS = Object.entries(SYSTEMS).flatMap(([system, platform]) =>
  ['x64', 'arm64'].map((arch) => ({
    name: `${system}-${arch}`,
    platform,
    arch,
    extension: platform === 'win32' ? '.exe' : '',
  })),
)

/** The target of this machine; undefined on a platform without an executable. */
export const hostTarget = TARGETS.find(({ platform, arch }) => platform === process.platform && arch === process.arch)

/** Runs npm in a folder, and returns its output. */
export function npm(args, cwd) {
  return runScript('npm', args, { cwd, encoding: 'utf8' }).trim()
}

/**
 * Returns the paths of Node's program and licence for a target. That is the running Node if it has the right version and
 * needs no shared library of a distribution. Otherwise it is npm's copy of the build that Node's makers publish.
 */
export function nodeFor(target) {
  const { node_shared, node_shared_openssl } = process.config.variables
  if (target === hostTarget && process.versions.node === NODE_VERSION && !node_shared && !node_shared_openssl) {
    const folder = dirname(process.execPath)
    const license = [join(folder, 'LICENSE'), join(folder, '../LICENSE')].find(existsSync)
    if (license !== undefined) return { program: process.execPath, license }
  }
  const folder = join(DOWNLOADS, `${NODE_VERSION}-${target.name}`)
  if (!existsSync(folder)) download(target, folder)
  // npm's copy for Windows lacks the licence, which is the same for all platforms.
  const license = target.platform === 'win32' ? nodeFor(TARGETS[0]).license : join(folder, 'LICENSE')
  return { program: join(folder, `bin/node${target.extension}`), license }
}

function download({ name, platform, arch }, folder) {
  const isAppleSilicon = platform === 'darwin' && arch === 'arm64'
  const packageName = `node-${isAppleSilicon ? 'bin-' : ''}${platform.replace('win32', 'win')}-${arch}`
  const partial = `${folder}.partial`
  rmSync(partial, { recursive: true, force: true })
  mkdirSync(partial, { recursive: true })
  let tarball
  try {
    tarball = npm(['pack', '--loglevel=error', '--pack-destination=.', `${packageName}@${NODE_VERSION}`], partial)
  } catch {
    throw new Error(
      `npm has no Node ${NODE_VERSION} for ${name}. Install that Node on such a machine, and build there.`,
    )
  }
  execFileSync('tar', ['xzf', tarball], { cwd: partial })
  renameSync(join(partial, 'package'), folder)
  rmSync(partial, { recursive: true })
}
