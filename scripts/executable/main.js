// `npm run executable [-- TARGET] [--jar]`: makes dist/release/odradek-VERSION-TARGET, one file that contains Node and the
// built program. The default target is this machine. With --jar it also makes the jar that carries the file for JUnit.
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { writeAssets } from './assets.js'
import { writePlatformJar } from './platform-jar.js'
import { hostTarget, nodeFor, TARGETS } from './targets.js'

function chosenTarget(name) {
  const names = TARGETS.map((target) => target.name).join(', ')
  if (hostTarget === undefined)
    throw new Error(`Node's makers do not build for ${process.platform}-${process.arch}. Build on one of ${names}.`)
  const target = name === undefined ? hostTarget : TARGETS.find((target) => target.name === name)
  if (target === undefined) throw new Error(`There is no target ${name}. The targets are ${names}.`)
  if (target.platform === 'darwin' && process.platform !== 'darwin')
    throw new Error(`The executable for ${target.name} must be signed, so it can be built only on macOS.`)
  return target
}

async function build() {
  const { values, positionals } = parseArgs({ options: { jar: { type: 'boolean' } }, allowPositionals: true })
  const target = chosenTarget(positionals[0])
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  const node = nodeFor(target)
  const stage = resolve('dist/executable', target.name)
  rmSync(stage, { recursive: true, force: true })
  mkdirSync(stage, { recursive: true })

  const partial = join(stage, `node${target.extension}`)
  const config = { ...writeAssets(target, stage, version, node.license), executable: node.program, output: partial }
  writeFileSync(join(stage, 'sea.json'), JSON.stringify({ ...config, disableExperimentalSEAWarning: true }))
  // Only the same version of Node can read what is embedded, but on any platform.
  execFileSync(nodeFor(hostTarget).program, ['--build-sea', 'sea.json'], { cwd: stage, stdio: 'pipe' })
  chmodSync(partial, 0o755)
  // macOS runs no file whose signature is broken or missing. A signature without an identity is enough.
  if (target.platform === 'darwin') execFileSync('codesign', ['--force', '--sign', '-', partial])

  mkdirSync('dist/release', { recursive: true })
  const released = resolve(`dist/release/odradek-${version}-${target.name}`)
  renameSync(partial, released + target.extension)
  rmSync(stage, { recursive: true })
  console.log(released + target.extension)
  if (!values.jar) return
  writePlatformJar(`${released}.jar`, released + target.extension, { ...target, version, nodeLicense: node.license })
  console.log(`${released}.jar`)
}

try {
  await build()
} catch (error) {
  console.error(error.message)
  process.exit(1)
}
