// Runs kcat as a child process.
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export const name = 'kcat'
export const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

/**
 * Starts kcat. In the returned object, `lines` holds the output so far, and `result` resolves to { code, signal,
 * stdout, stderr } when kcat exits.
 */
export function startKcat(bootstrap, args, { input } = {}) {
  const child = spawn('kcat', ['-b', bootstrap, '-X', 'socket.timeout.ms=20000', ...args.map(String)], {
    stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
  })
  const chunks = []
  let stderr = ''
  const running = { child, lines: [], stderr: () => stderr }
  let rest = ''
  child.stdout.on('data', (chunk) => {
    chunks.push(chunk)
    const lines = (rest + chunk.toString()).split('\n')
    rest = lines.pop()
    running.lines.push(...lines)
  })
  child.stderr.setEncoding('utf8').on('data', (text) => {
    stderr += text
  })
  running.result = new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code, signal) => resolve({ code, signal, stdout: Buffer.concat(chunks), stderr }))
  })
  if (input !== undefined) {
    child.stdin.on('error', () => {})
    child.stdin.end(input)
  }
  return running
}

/**
 * Runs kcat and returns its output as text. If kcat exits with a non-zero code, throws an error that contains kcat's
 * stderr.
 */
export async function kcat(bootstrap, args, options) {
  const { code, signal, stdout, stderr } = await startKcat(bootstrap, args, options).result
  if (code !== 0) throw new Error(`kcat ${args.join(' ')} exited with ${code ?? signal}: ${stderr}`)
  return stdout.toString()
}

/**
 * Writes `content` to a temporary file, and calls `use` with the file's path. A test can pass that path to kcat, which
 * sends the whole file as one message.
 */
export async function withFile(content, use) {
  const dir = mkdtempSync(join(tmpdir(), 'compat-kcat-'))
  try {
    const path = join(dir, 'message')
    writeFileSync(path, content)
    return await use(path)
  } finally {
    rmSync(dir, { recursive: true, force: true })
  }
}

const KEY_END = '\x1f'
const MESSAGE_END = '\x1e'

/**
 * Produces `messages` to `topic`. A message has a `key` and a `value`, each a string or null. It may also have
 * `headers`, an object that maps names to strings.
 */
export async function writeAll({ bootstrap, topic, messages, codec }) {
  // One kcat process gives all its messages the same headers. Consecutive messages with equal headers are therefore
  // grouped, and each group is sent by its own process as one batch.
  const groups = []
  for (const message of messages) {
    const headers = JSON.stringify(message.headers ?? {})
    const last = groups.at(-1)
    if (last?.headers === headers) last.messages.push(message)
    else groups.push({ headers, messages: [message] })
  }
  for (const group of groups) {
    const input = group.messages.map(({ key, value }) => `${key ?? ''}${KEY_END}${value ?? ''}${MESSAGE_END}`).join('')
    const args = ['-P', '-t', topic, '-z', codec, '-Z', '-D', MESSAGE_END, '-K', KEY_END, '-X', 'linger.ms=200']
    for (const [header, value] of Object.entries(JSON.parse(group.headers))) args.push('-H', `${header}=${value}`)
    await kcat(bootstrap, args, { input })
  }
}

export async function readAll({ bootstrap, topic, count }) {
  const text = await kcat(bootstrap, [
    '-C',
    '-t',
    topic,
    '-p',
    0,
    '-o',
    'beginning',
    '-c',
    count,
    '-q',
    '-J',
    '-X',
    'check.crcs=true',
  ])
  return text
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const { offset, key, payload, headers = [] } = JSON.parse(line)
      const pairs = []
      for (let i = 0; i < headers.length; i += 2) pairs.push([headers[i], headers[i + 1]])
      return { offset, key, value: payload, headers: Object.fromEntries(pairs) }
    })
}
