import { buildCommit } from '../../bench/commit.ts'
import { Program } from '../node/broker-process.ts'
import { programsOf } from './apache-kafka.ts'
import { REPLICATED } from './cluster.ts'
import type { ClusterClient } from './cluster-client.ts'
import { LAYOUTS, type NodeProgram, Nodes, ODRADEK } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, total, withNodes } from './outcome.ts'
import { underLoad } from './rolling.ts'

const CONFIG = { ...REPLICATED, 'log.segment.bytes': String(1 << 20), 'offsets.topic.num.partitions': '6' }

/**
 * Starts a cluster on the program of an earlier commit. Under load, it upgrades the nodes one by one, takes them back
 * to that commit, and upgrades them again. The second upgrade finds files that the earlier program did not keep current.
 * With `apache-kafka` in place of a commit, the earlier program is Apache Kafka.
 */
export async function upgradeSoak(run: SoakRun, commit: string | undefined): Promise<Outcome> {
  if (commit === undefined) {
    say('Name the commit to upgrade from: npm run soak -- upgrade COMMIT')
    return { passed: 0, failed: 1 }
  }
  const isApache = commit === 'apache-kafka'
  const { program: earlier, remove } = earlierProgram(commit)
  const upgrade = async (nodes: Nodes, checks: Checks) => {
    const restart = async (client: ClusterClient) => {
      for (const program of [ODRADEK, earlier, ODRADEK]) await restartOn(program, nodes, client)
    }
    // Starting JVMs can slow the load of a coordinator so much that kafkajs meets it, and restarts its consumer.
    await underLoad(run, nodes, checks, restart, isApache ? /The coordinator is loading/ : undefined)
    const alarms = nodes.all.flatMap(({ log }) => log.match(/^.*damaged.*$/gm) ?? [])
    checks.check('no node took the files of the other program for damaged', alarms.length === 0, () =>
      alarms.join('\n'),
    )
  }
  try {
    const outcomes: Outcome[] = []
    for (const layout of run.layouts) {
      const options = { random: run.random, roles: LAYOUTS[layout]!, config: CONFIG, program: () => earlier }
      outcomes.push(await withNodes(run, `upgrade from ${commit}, ${layout}`, () => Nodes.start(options), upgrade))
    }
    return total(outcomes)
  } finally {
    remove()
  }
}

/** Returns the program of a commit or of `apache-kafka`, and this program as it runs beside that one. */
export function earlierProgram(commit: string): { program: NodeProgram; beside: NodeProgram; remove(): void } {
  if (commit === 'apache-kafka') {
    const programOf = programsOf([1])
    return { program: programOf(1), beside: programOf(2), remove() {} }
  }
  const { binary, remove } = buildCommit(commit)
  const start = (file: string) =>
    new Program({ command: [process.execPath, binary], args: ['start', '--config', file] })
  return { program: { ...ODRADEK, start }, beside: ODRADEK, remove }
}

async function restartOn(program: NodeProgram, nodes: Nodes, client: ClusterClient): Promise<void> {
  for (const node of nodes.all) {
    await node.stop()
    await node.start(program)
    await client.waitForIsr(null)
  }
}
