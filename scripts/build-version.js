// Names a build after its sources, so that pip and Maven can tell a later build from an earlier one.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { filesIn } from './freshness.js'

/** src/node/build-version.ts reads this file. It is not bundled, so that a commit alone needs no new bundles. */
const STAMP = 'dist/program/version.txt'
const FOLDERS = ['bin', 'java/src', 'protocol', 'python/odradek', 'scripts', 'src']
const FILES = ['java/pom.xml', 'package.json', 'package-lock.json']

/** Returns the version of the built program. */
export const builtVersion = () => readFileSync(STAMP, 'utf8')

/** Stores the version of the sources beside the bundles. */
export function stampVersion() {
  const version = sourceVersion()
  if (!existsSync(STAMP) || builtVersion() !== version) writeFileSync(STAMP, version)
}

/**
 * Returns the version of package.json with a suffix that Semantic Versioning, PEP 440 and Maven all accept:
 * `+TIME.gCOMMIT`, with `.dirtyHASH` for uncommitted changes, or `+srcHASH` without git.
 */
export function sourceVersion() {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  // Without this check, git would name the commit of a project that contains a copy of the sources.
  const commit = existsSync('.git') ? git('rev-list', '--timestamp', '--max-count=1', 'HEAD') : undefined
  if (commit === undefined) return `${version}+src${sourceHash()}`
  const [seconds, id] = commit.split(' ')
  // The time orders the builds. A count of commits would differ in a shallow clone.
  const time = new Date(seconds * 1000).toISOString().replace(/\D/g, '').slice(0, 14)
  const isClean = git('status', '--porcelain', '--untracked-files=normal', '--', ...FOLDERS, ...FILES) === ''
  return `${version}+${time}.g${id.slice(0, 8)}${isClean ? '' : `.dirty${sourceHash()}`}`
}

/** Returns undefined if git is missing, or refuses the repository. */
function git(...args) {
  const { status, stdout } = spawnSync('git', ['--no-optional-locks', ...args], { encoding: 'utf8' })
  return status === 0 ? stdout : undefined
}

function sourceHash() {
  const files = [...FOLDERS.flatMap(filesIn), ...FILES.filter(existsSync)]
  const hash = createHash('sha256')
  for (const file of files.filter((file) => !file.includes('__pycache__')).sort())
    hash.update(`\0${file}\0`).update(readFileSync(file))
  return hash.digest('hex').slice(0, 8)
}
