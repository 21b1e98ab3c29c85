// Starts the executable that run.sh names, without a PATH, and as an ordinary user if the suite runs as root.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'

export const { EXECUTABLE, PROJECT } = process.env
export const IS_ROOT = process.getuid() === 0
export const UNDER_WINE = EXECUTABLE.endsWith('.exe')
export const UID = IS_ROOT ? 65534 : process.getuid()

/** Returns a new directory with a mode. The default mode is that of /tmp. */
export function directory(mode = 0o1777) {
  const path = mkdtempSync(join(PROJECT, 'dir-'))
  chmodSync(path, mode)
  return path
}

const ENVIRONMENT = { PATH: '', HOME: directory(0o555), TMPDIR: directory() }

function launch(args, env) {
  if (!UNDER_WINE)
    return spawn(EXECUTABLE, args, {
      env: { ...ENVIRONMENT, ...env },
      cwd: PROJECT,
      ...(IS_ROOT && { uid: UID, gid: UID }),
    })

  const options = `-r Z:${new URL('wine-preload.cjs', import.meta.url).pathname}`
  return spawn('sh', [new URL('under-wine.sh', import.meta.url).pathname, EXECUTABLE, ...args], {
    env: { ...process.env, NODE_OPTIONS: options },
    cwd: PROJECT,
  })
}

/** Runs a command to its end. */
export async function run(args, env) {
  const child = launch(args, env)
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  return { code, stdout, stderr }
}

/** Starts a broker, and returns its addresses, `control` for its HTTP controls, and `stop`, which returns its log. */
export async function start(t, flags, env) {
  const child = launch(['--owned', '--log-level=warn', ...flags], env)
  const log = text(child.stderr)
  const closed = once(child, 'close')
  const stop = async () => {
    child.stdin.end()
    assert.equal((await closed)[0], 0, await log)
    return log
  }
  t.after(stop)
  const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next()
  if (line === undefined) assert.fail(await log)
  const ready = JSON.parse(line)
  return { ...ready, stop, control: (path, body) => json(`${ready.controls}${path}`, body) }
}

export const FREE_PORTS = ['--port=0', '--controls=0']

/** Returns the answer to a GET, or to a POST if there is a body. */
export async function json(url, body) {
  const post = { method: 'POST', body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }
  const response = await fetch(url, body && post)
  const answer = await response.text()
  assert.equal(response.status, 200, answer)
  return JSON.parse(answer)
}
