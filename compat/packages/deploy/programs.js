// Runs the programs of the suite, in a directory that is removed at exit.
import { execFile, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../lib/runner.js'

export const PATIENCE_MS = 180_000
export const home = mkdtempSync(join(tmpdir(), 'odradek-deploy-'))
const children = []
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(home, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))

export const until = (what, probe) => eventually(what, probe, PATIENCE_MS)

/** Turns `{ a: 1, b: [2, 3] }` into `--a=1 --b=2 --b=3`. */
export const flags = (options) =>
  Object.entries(options).flatMap(([name, values]) => [values].flat().map((value) => `--${name}=${value}`))

/** Resolves with the output of a program, or rejects with all that it has printed. */
export const output = (program, args, input) =>
  new Promise((resolve, reject) => {
    const options = { cwd: home, timeout: PATIENCE_MS, killSignal: 'SIGKILL', maxBuffer: 1 << 28 }
    const done = (error, stdout, stderr) =>
      error
        ? reject(new Error(`${program} ended with ${error.code ?? error.signal}: ${stderr}${stdout}`))
        : resolve(stdout.trim())
    const child = execFile(program, args, options, done)
    children.push(child)
    child.stdin.on('error', () => {}).end(input)
  })

/** Starts a program that keeps running. `log` has the end of its output, and `code` is set when it has ended. */
export function background(program, args) {
  const child = spawn(program, args, { cwd: home })
  children.push(child)
  const running = { stdin: child.stdin.on('error', () => {}), log: '', code: undefined }
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => {
      running.log = (running.log + text).slice(-6000)
    })
  child.on('close', (code, signal) => {
    running.code = code ?? signal
  })
  return running
}

/** Writes NAME.key and NAME.crt, signed by the certificate `ca` if there is one, and returns their texts. */
export async function certificate(name, altNames, ca) {
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=${name}`
  const names = altNames.length > 0 ? ` -addext subjectAltName=${altNames}` : ''
  const signer = ca ? ` -CA ${ca}.crt -CAkey ${ca}.key -addext basicConstraints=CA:false` : ''
  await output('openssl', `${request}${names}${signer} -keyout ${name}.key -out ${name}.crt`.split(' '))
  const [key, cert] = ['key', 'crt'].map((end) => readFileSync(join(home, `${name}.${end}`), 'utf8'))
  return { key, cert }
}
