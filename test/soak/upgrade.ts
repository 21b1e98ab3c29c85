import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildCommit } from '../../bench/commit.ts'
import { Program, run as runProgram } from '../node/broker-process.ts'
import { apacheKafkaRelease, formatted } from './apache-kafka.ts'
import { REPLICATED } from './cluster.ts'
import type { ClusterClient } from './cluster-client.ts'
import { expect } from './content.ts'
import { LAYOUTS, type NodeProgram, Nodes, ODRADEK, type SoakNode } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, total, withNodes } from './outcome.ts'
import { underLoad } from './rolling.ts'
import { FIRST_USERS, securedSetUp } from './secured.ts'
import { until } from './waiting.ts'

const CONFIG = { ...REPLICATED, 'log.segment.bytes': String(1 << 20), 'offsets.topic.num.partitions': '6' }
const APACHE_KAFKA = /^apache-kafka(?:-(\d+\.\d+\.\d+))?$/

/**
 * Starts a cluster on the program of an earlier commit. Under load, it upgrades the nodes one by one, takes them back
 * to that commit, and upgrades them again. The second upgrade finds files that the earlier program did not keep current.
 * With `apache-kafka` or `apache-kafka-3.9.1` in place of a commit, the earlier program is Apache Kafka. `isSecured`
 * then adds TLS, SCRAM and ACLs. `isShort` leaves out the second upgrade, and writes less.
 */
export async function upgradeSoak(
  run: SoakRun,
  commit: string | undefined,
  { isSecured, isShort }: { isSecured: boolean; isShort: boolean },
): Promise<Outcome> {
  if (commit === undefined) {
    say('Name the commit to upgrade from: npm run soak -- upgrade COMMIT')
    return { passed: 0, failed: 1 }
  }
  const isApache = APACHE_KAFKA.test(commit)
  expect(isApache || !isSecured, () => '--secured needs apache-kafka')
  const { program: earlier, remove } = earlierProgram(commit, isSecured ? FIRST_USERS : [])
  const secrets = mkdtempSync(join(tmpdir(), 'odradek-secrets-'))
  const { config, access } = isSecured ? securedSetUp(secrets) : { config: {}, access: undefined }
  const upgrade = async (nodes: Nodes, checks: Checks) => {
    const grant =
      'acls add --allow-principal User:shop --producer --consumer --topic plain --topic idempotent --group readers'
    if (isSecured) await command(nodes, grant)
    const restart = async (client: ClusterClient) => {
      await client.createTopic('resized', 1, 3)
      for (const program of [ODRADEK, earlier, ...(isShort ? [] : [ODRADEK])]) await restartOn(program, nodes, client)
    }
    // Starting JVMs can slow the load of a coordinator so much that kafkajs meets it, and restarts its consumer.
    await underLoad(run, nodes, checks, restart, {
      ...(isApache && { toleratedConsumerError: /The coordinator is loading/ }),
      ...(isShort && { pauseMs: 500 }),
    })
    const alarms = nodes.all.flatMap(({ log }) => log.match(/^.*damaged.*$/gm) ?? [])
    checks.check('no node took the files of the other program for damaged', alarms.length === 0, () =>
      alarms.join('\n'),
    )
  }
  try {
    const outcomes: Outcome[] = []
    for (const layout of run.layouts) {
      const options = {
        random: run.random,
        roles: LAYOUTS[layout]!,
        config: { ...CONFIG, ...config },
        access,
        program: () => earlier,
      }
      outcomes.push(await withNodes(run, `upgrade from ${commit}, ${layout}`, () => Nodes.start(options), upgrade))
    }
    return total(outcomes)
  } finally {
    remove()
    rmSync(secrets, { recursive: true })
  }
}

/** Returns the program of a commit or of `apache-kafka`, and this program as it runs beside that one. */
export function earlierProgram(
  commit: string,
  formatArguments: readonly string[] = [],
): { program: NodeProgram; beside: NodeProgram; remove(): void } {
  const apache = APACHE_KAFKA.exec(commit)
  if (apache) return { program: apacheKafkaRelease(apache[1], formatArguments), beside: formatted, remove() {} }
  const { binary, remove } = buildCommit(commit)
  const start = (file: string) =>
    new Program({ command: [process.execPath, binary], args: ['start', '--config', file] })
  return { program: { ...ODRADEK, start }, beside: ODRADEK, remove }
}

async function command({ access, bootstrap }: Nodes, line: string, via?: SoakNode): Promise<void> {
  const servers = via ? `${via.address.host}:${via.address.port}` : bootstrap.join()
  const login = access ? ['--command-config', access.commandConfig] : []
  const { code, stdout, stderr } = await runProgram([...line.split(' '), '-b', servers, ...login])
  expect(code === 0, () => `odradek ${line} exited with ${code}: ${stdout}${stderr}`)
}

/** The active controller comes last, so that the new program has to work under the other one. */
async function restartOn(program: NodeProgram, nodes: Nodes, client: ClusterClient): Promise<void> {
  const ask = async () => (await client.controller()).leader
  const leader = await until(30_000, 'no controller was active', ask, (id) => id >= 0)
  const order = [...nodes.all.filter(({ id }) => id !== leader), nodes.node(leader)]
  for (const node of order) {
    await command(nodes, `cluster ok-to-stop ${node.id} --wait 2m`)
    await node.stop()
    await node.start(program)
    await client.waitForIsr(null)
    if (node !== order[0]) continue
    // The broker forwards these to a controller with other versions of the requests.
    for (const factor of [2, 3])
      await command(nodes, `topics alter resized --replication-factor ${factor} --throttle 1000000`, node)
  }
}
