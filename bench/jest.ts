// Runs the small test under the release of Jest that compat/packages/runners uses.
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildSync } from 'esbuild'
import { removeBytecode } from './bytecode.ts'
import { run } from './commit.ts'

const HERE = fileURLToPath(new URL('.', import.meta.url))

/** The time includes loading Odradek, but not loading Jest or kafkajs. */
const TEST = `
  import { timeOfTest } from './small-scenario.ts'
  test('a small test', async () => {
    const ms = await timeOfTest(async () => {
      const { bootstrapServers, stop } = await require('odradek').startBroker()
      return { address: bootstrapServers, stop }
    }, true)
    require('node:fs').writeFileSync('ms', String(ms))
  }, 60_000)`

/** Runs Jest twice: as after an installation, and then with the bytecode that the first run may have stored. */
type TimedTest = () => { jestAfterInstallMs: number; jestAgainMs: number }

const manifestIn = (folder: string) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))

/** Installs Jest in a temporary directory. `projectWith` makes a project there that has the build of this binary. */
export async function withJest<T>(use: (projectWith: (binary: string) => TimedTest) => Promise<T>): Promise<T> {
  const home = mkdtempSync(join(tmpdir(), 'odradek-jest-'))
  try {
    const { jest, kafkajs } = manifestIn(join(HERE, '../compat/packages/runners')).dependencies
    writeFileSync(join(home, 'package.json'), JSON.stringify({ dependencies: { jest, kafkajs } }))
    run('npm', ['install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--loglevel=error'], home)
    return await use((binary) => createProject(home, join(binary, '../..')))
  } finally {
    rmSync(home, { recursive: true, force: true })
  }
}

function createProject(home: string, clone: string): TimedTest {
  const cwd = mkdtempSync(join(home, 'project-'))
  // A link to the clone would not do: Jest passes files outside of node_modules through Babel.
  const installed = join(cwd, 'node_modules/odradek')
  for (const file of ['package.json', ...manifestIn(clone).files])
    if (existsSync(join(clone, file))) cpSync(join(clone, file), join(installed, file), { recursive: true })
  symlinkSync(join(clone, 'node_modules'), join(installed, 'node_modules'), 'junction')
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ jest: { cacheDirectory: join(home, 'cache') } }))
  const stdin = { contents: TEST, resolveDir: HERE }
  buildSync({ stdin, bundle: true, platform: 'node', packages: 'external', outfile: join(cwd, 'small.test.js') })
  const env = { ...process.env, ODRADEK_COMPILE_CACHE: '' }
  const timeOfRun = () => {
    execFileSync(process.execPath, [join(home, 'node_modules/jest/bin/jest.js')], { cwd, env, stdio: 'pipe' })
    return Number(readFileSync(join(cwd, 'ms'), 'utf8'))
  }
  return () => {
    removeBytecode(installed)
    return { jestAfterInstallMs: timeOfRun(), jestAgainMs: timeOfRun() }
  }
}
