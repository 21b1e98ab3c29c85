// Faults that Linux causes from outside a node: dropped packets, small volumes and slow system calls. The soak runs in
// network and mount namespaces of its own for them, so that they touch nothing else.

import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Program } from '../../node/broker-process.ts'
import { apacheKafkaJars } from '../apache-kafka.ts'
import { runAgainUnder } from '../child-soak.ts'
import type { SoakNode } from '../nodes.ts'
import type { Outcome } from '../outcome.ts'
import { dataDir } from './files.ts'

const VARIABLE = 'ODRADEK_SOAK_UNSHARED'
const UNSHARE = ['unshare', '--net', '--mount', 'sh', '-ec', 'ip link set lo up; exec "$@"', 'sh']

export const isUnshared: boolean = VARIABLE in process.env

/** Returns whether the namespaces can be made, and `probe` succeeds in them. */
export const canUnshare = (probe = 'iptables -L -n; strace -V'): boolean =>
  spawnSync(UNSHARE[0]!, [...UNSHARE.slice(1), 'sh', '-ec', probe]).status === 0

/** Maven has no network in the namespace, so the jars are fetched first. */
export const runUnshared = (seed: number, isApacheKafka: boolean): Promise<Outcome> =>
  runAgainUnder(UNSHARE, { [VARIABLE]: '1', ...(isApacheKafka && { APACHE_KAFKA_JARS: apacheKafkaJars() }) }, seed)

/** Drops the packets to a port. Returns a function that ends this. */
export function dropPackets(port: number): () => void {
  const rule = ['INPUT', '-p', 'tcp', '--dport', String(port), '-j', 'DROP']
  execFileSync('iptables', ['-A', ...rule])
  return () => void execFileSync('iptables', ['-D', ...rule])
}

/** Returns the path of a new volume, which lasts as long as this process. */
export function mountVolume(megabytes: number): string {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-volume-'))
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', dir])
  if (volumes.push(dir) === 1) process.on('exit', unmountAll)
  return dir
}

const volumes: string[] = []

function unmountAll(): void {
  execFileSync('umount', ['--lazy', ...volumes])
  for (const dir of volumes) rmdirSync(dir)
}

/** Delays system calls of a node. Returns a function that ends this. */
export async function delayCalls(
  node: SoakNode,
  calls: readonly string[],
  ms: number,
): Promise<() => Promise<unknown>> {
  // Sockets use `write` too, so that call is delayed only for the files that exist now.
  const files = calls.includes('write') ? readdirSync(dataDir(node), { recursive: true, encoding: 'utf8' }) : []
  const only = files.flatMap((file) => ['-P', join(dataDir(node), file)])
  const delay = ['-e', `trace=${calls}`, '-e', `inject=${calls}:delay_enter=${ms}ms`]
  const strace = new Program({
    command: ['strace'],
    args: ['-f', '-o', '/dev/null', '-p', `${node.pid}`, ...delay, ...only],
  })
  await strace.waitFor('it was attached', ({ stderr }) => stderr.includes('attached'))
  return () => strace.kill()
}
