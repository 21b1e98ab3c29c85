// Three nodes in processes of their own, with the settings of a real cluster. BUILD=COMMIT runs another commit.
import assert from 'node:assert/strict'
import { buildCommit } from '../../bench/commit.ts'
import { Program, ready, run } from '../../test/node/broker-process.ts'
import { COMBINED, Nodes, ODRADEK } from '../../test/soak/nodes.ts'

const CONFIG = { 'odradek.profile': 'production', 'default.replication.factor': '3', 'min.insync.replicas': '2' }

function programOf(commit) {
  if (!commit) return ODRADEK
  const { binary, remove } = buildCommit(commit)
  process.on('exit', remove)
  const command = [process.execPath, binary]
  return { start: (file) => new Program({ command, args: ['start', '--config', file] }), ready }
}

/** Runs `task` beside the nodes, which have these topics with their numbers of partitions. */
export async function withThreeNodes(random, topics, task, config = {}) {
  const program = programOf(process.env.BUILD)
  const nodes = await Nodes.start({ random, roles: COMBINED, config: { ...CONFIG, ...config }, program: () => program })
  try {
    for (const [topic, partitions] of Object.entries(topics))
      await odradek(nodes, ['topics', 'create', topic, '--partitions', `${partitions}`])
    await task(nodes)
  } catch (error) {
    throw new AggregateError([`the nodes' logs:\n${nodes.describe()}`], error.message, { cause: error })
  } finally {
    nodes.end()
    nodes.remove()
  }
}

export async function odradek({ bootstrap }, args) {
  const { code, stderr } = await run([...args, '-b', bootstrap.join()])
  assert.equal(code, 0, `odradek ${args.join(' ')}: ${stderr}`)
}

/** Sends SIGTERM to all nodes at once, and starts them again. */
export async function restartAll({ all }) {
  await Promise.all(all.map((node) => node.stop()))
  await Promise.all(all.map((node) => node.start()))
}

/** Returns a line of this format for each committed record. */
export async function recordsOf({ bootstrap }, topic, format = '%s') {
  const flags = ['-C', '-eq', '-b', bootstrap.join(), '-t', topic, '-o', 'beginning', '-f', `${format}\n`]
  const kcat = new Program({ command: ['kcat', ...flags] })
  assert.equal((await kcat.exited).code, 0, kcat.stderr)
  return kcat.stdout.split('\n').slice(0, -1)
}

/** Counts the numbers below `sent` that `values` lacks, and the values beyond the first of each number. */
export function harmsOf(values, sent) {
  const found = new Set(values.map(Number).filter((number) => number < sent))
  return { lost: sent - found.size, duplicates: values.length - found.size }
}
