import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'

export const BINARY = fileURLToPath(new URL('../../../bin/odradek.js', import.meta.url))

/** Runs odradek as a user does, and resolves when it has printed the address of its console. */
export async function startProgram(...args) {
  const child = spawn(process.execPath, [BINARY, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  const kill = () => child.kill()
  process.once('exit', kill)
  child.once('exit', () => process.off('exit', kill))
  let said = ''
  await new Promise((resolve, reject) => {
    child.once('exit', (code) => reject(new Error(`odradek ${args[0]} exited with ${code}:\n${said}`)))
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => {
        said += text
        if (/^console: \S+\n/m.test(said)) resolve()
      })
  })
  const readyLength = said.length
  const printed = (name) => new RegExp(`^${name}: (\\S+)`, 'm').exec(said)?.[1]
  return {
    pid: child.pid,
    url: printed('console'),
    bootstrap: printed('bootstrap'),
    controlsUrl: printed('controls')?.split(',')[0],
    registryUrl: printed('schema registry')?.split(',')[0],
    /** Returns what it has printed since it was ready. */
    log: () => said.slice(readyLength),
    stop: () => child.kill() && once(child, 'exit'),
  }
}

export const consumed = (bootstrap, topic) =>
  execFileSync(process.execPath, [BINARY, 'consume', topic, '--from-beginning', '--exit', '--json', '-b', bootstrap])
    .toString()
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))

/** Starts three nodes with every feature that the console shows. */
export const startCluster = () =>
  startProgram(
    ...['start', '--brokers', '3', '--port', '0', '--console', '0', '--controls', '0', '--schema-registry', '0'],
    ...[
      'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users=User:ANONYMOUS',
      'offsets.topic.num.partitions=3',
      'transaction.state.log.num.partitions=3',
    ].flatMap((setting) => ['-c', setting]),
  )
