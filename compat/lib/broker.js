// Provides the broker under test. By default it starts bin/odradek.js as a user would. To test a broker that is already
// running, set:
// - BOOTSTRAP_SERVERS: its address
// - RESTART_COMMAND: a command that restarts it and keeps its data (for the restart scenarios)
// - DATA_DIR: its log directory (for the checks of record batches on disk)
// PROFILE=production or PROFILE=development gives the suite's own brokers that profile.
import { execFile, execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Skip } from './runner.js'

const BINARY = fileURLToPath(new URL('../../bin/odradek.js', import.meta.url))
const START_DEADLINE_MS = 20_000
const STOP_DEADLINE_MS = 5_000
const LOG_LINES_KEPT = 40

export const PROFILE = process.env.PROFILE ? { 'odradek.profile': process.env.PROFILE } : {}

/**
 * Starts a broker, and returns an object with its address and the methods `restart` and `stop`. If BOOTSTRAP_SERVERS
 * names a running broker, that broker is used instead, and the object's `external` field is true.
 *
 * @param options.config broker properties.
 * @param options.scramUsers SCRAM credentials, in the format of `storage format --add-scram`.
 */
export async function startBroker({ config = {}, scramUsers = [] } = {}) {
  return process.env.BOOTSTRAP_SERVERS ? externalBroker(process.env) : ownBroker(config, scramUsers)
}

function externalBroker({ BOOTSTRAP_SERVERS, RESTART_COMMAND, DATA_DIR }) {
  return {
    bootstrap: BOOTSTRAP_SERVERS,
    external: true,
    dataDir: DATA_DIR ?? null,
    recentLog: () => '',
    async stop() {},
    async restart({ signal = 'SIGTERM' } = {}) {
      if (!RESTART_COMMAND) throw new Skip('RESTART_COMMAND is not set, so this broker cannot be restarted')
      const child = spawn('bash', ['-c', RESTART_COMMAND], {
        stdio: ['ignore', 'ignore', 'inherit'],
        env: { ...process.env, SIGNAL: signal },
      })
      const code = await new Promise((resolve) => child.once('exit', resolve))
      if (code !== 0) throw new Error(`RESTART_COMMAND exited with ${code}`)
    },
  }
}

/** Formats the data directory with SCRAM credentials, so that the users exist before the broker first starts. */
function format(dataDir, scramUsers) {
  const file = join(dataDir, 'format.properties')
  writeFileSync(file, `node.id=1\nlog.dirs=${dataDir}\ncontroller.quorum.voters=1@localhost:9093\n`)
  const args = [BINARY, 'storage', 'format', '--cluster-id', 'c2FzbC1vZi1jb21wYXQtdA', '--config', file]
  execFileSync(process.execPath, [...args, ...scramUsers.flatMap((user) => ['--add-scram', user])])
  rmSync(file)
}

/**
 * Flags that make `odradek doctor` ignore the problems that scenarios cause on purpose, such as oversized records, old
 * timestamps, fenced producers and deleted records.
 */
const IGNORED = ['client-refused', 'records-deleted', 'timestamps-in-seconds', 'producer-per-record'].flatMap(
  (kind) => ['--ignore', kind],
)

/**
 * Runs `odradek doctor` against the broker. Resolves to its output if it reports problems or fails, and to an empty
 * string otherwise.
 */
const diagnose = (bootstrap) =>
  new Promise((resolve) => {
    execFile(
      process.execPath,
      [BINARY, 'doctor', '--bootstrap-server', bootstrap, ...IGNORED],
      (error, stdout, stderr) => resolve(error ? stdout + stderr : ''),
    )
  })

async function ownBroker(config, scramUsers) {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-compat-'))
  if (scramUsers.length > 0 || process.env.PROFILE === 'production') format(dataDir, scramUsers)
  let log = []
  let running = await launch(0)
  const port = running.bootstrap.slice(running.bootstrap.lastIndexOf(':') + 1)
  process.once('exit', () => {
    running.child.kill('SIGKILL')
    rmSync(dataDir, { recursive: true, force: true })
  })

  function launch(onPort) {
    const args = [BINARY, 'start', '--port', String(onPort), '--data-dir', dataDir]
    for (const [key, value] of Object.entries({ ...PROFILE, ...config })) args.push('-c', `${key}=${value}`)
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    const exited = new Promise((resolve) => child.once('exit', (code, signal) => resolve({ code, signal })))
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        child.kill('SIGKILL')
        reject(new Error(`no 'bootstrap: HOST:PORT' within ${START_DEADLINE_MS} ms; its output:\n${log.join('\n')}`))
      }, START_DEADLINE_MS)
      exited.then(({ code, signal }) => {
        clearTimeout(timer)
        log.push(`(the broker exited: code ${code}, signal ${signal})`)
        reject(new Error(`the broker exited before it was ready:\n${log.join('\n')}`))
      })
      let rest = ''
      const onText = (text) => {
        const lines = (rest + text).split('\n')
        rest = lines.pop()
        log = [...log, ...lines].slice(-LOG_LINES_KEPT)
        for (const line of lines) {
          const match = /bootstrap: (\S+:\d+)/.exec(line)
          if (match) pending.bootstrap = match[1]
          if (pending.bootstrap && /ready in/.test(line)) {
            clearTimeout(timer)
            resolve(pending)
          }
        }
      }
      const pending = { child, exited, bootstrap: null }
      child.stdout.setEncoding('utf8').on('data', onText)
      child.stderr.setEncoding('utf8').on('data', onText)
    })
  }

  // True if clients can connect without authentication or TLS. Only then can `odradek doctor` check the broker.
  const isOpen = !Object.keys(config).some((key) => /listener|sasl|ssl|authorizer/.test(key))
  let findings = ''

  async function end(signal) {
    // Run `odradek doctor` before a clean shutdown, but not before a simulated crash (SIGKILL). If the doctor reports
    // problems, `stop()` throws.
    if (isOpen && signal === 'SIGTERM') findings += await diagnose(running.bootstrap)
    running.child.kill(signal)
    let timer
    const late = new Promise((resolve) => {
      timer = setTimeout(() => resolve(null), STOP_DEADLINE_MS)
    })
    const result = await Promise.race([running.exited, late])
    clearTimeout(timer)
    if (!result) {
      running.child.kill('SIGKILL')
      throw new Error(`the broker did not exit within ${STOP_DEADLINE_MS} ms after ${signal}`)
    }
    if (signal === 'SIGTERM' && result.code !== 0) {
      throw new Error(`after SIGTERM the broker exited with code ${result.code}, signal ${result.signal}`)
    }
  }

  return {
    bootstrap: running.bootstrap,
    external: false,
    dataDir,
    recentLog: () => log.join('\n'),
    async stop() {
      await end('SIGTERM')
      if (findings) throw new Error(`healthy scenarios must leave no findings:\n${findings}`)
    },
    async restart({ signal = 'SIGTERM' } = {}) {
      await end(signal)
      running = await launch(port)
    },
  }
}
