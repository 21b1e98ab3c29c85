import assert from 'node:assert/strict'
import { buildCommit } from '../../dist/bench/commit.js'
import { runCommand } from '../../dist/test/entry/cli/command.js'
import { PROGRAMS, SharedNode } from '../apache/node.js'
import { eventually, run, scenario } from '../lib/runner.js'

const CONFIG = {
  'odradek.profile': 'development',
  'log.initial.task.delay.ms': 0,
  'log.retention.check.interval.ms': 200,
}
const TOPICS = { orders: 'retention.ms=3600000', brief: 'retention.ms=1', latest: 'cleanup.policy=compact' }
const LONG = { deadlineMs: 900_000 }

// Each started program is killed at the exit.
process.setMaxListeners(0)

function release(commit) {
  const { binary, remove } = buildCommit(`${process.env.BUILDS ?? ''}${commit}`)
  process.once('exit', remove)
  return { ...PROGRAMS.odradek, start: (file) => [process.execPath, binary, 'start', '--config', file] }
}

/** Each program writes its name and commits. `judge` gets the last one, and the configs that the first one showed. */
async function inTurn(programs, ending, judge) {
  for (const program of programs) PROGRAMS[program] ??= release(program)
  const node = await SharedNode.create(CONFIG)
  const ask = (line, input) => runCommand([...line.split(' '), '-b', node.bootstrap], input)
  const command = async (line, input) => {
    const { code, stdout, stderr } = await ask(line, input)
    assert.equal(code, 0, stdout + stderr)
    return stdout
  }
  const configs = () => Promise.all(Object.keys(TOPICS).map((topic) => command(`configs describe topic ${topic}`)))
  try {
    await node.format('odradek')
    let before
    for (const [turn, program] of programs.entries()) {
      await (turn === 2 ? node[ending]() : node.stop())
      await node.start(program)
      if (turn === 0)
        for (const pair of Object.entries(TOPICS)) await command(`topics create ${pair.join(' --config ')}`)
      before ??= await configs()
      for (const topic of ['orders', 'brief']) await command(`produce ${topic}`, program)
      // Only a segment that the first run has not written to can look foreign.
      if (turn === 1) await command('produce latest -K :', `writer:${program}`)
      if (turn < programs.length - 1) await command('groups reset-offsets app --topic orders --to-latest --execute')
    }
    await judge({ ask, command, before, after: await configs() })
  } finally {
    await node.remove()
  }
}

for (const other of ['0514b25', '1b26303', 'apache']) {
  for (const ending of ['stop', 'kill']) {
    const judge = async ({ command, before, after }) => {
      const read = (topic) => command(`consume ${topic} --from-beginning --exit`)
      assert.deepEqual(after, before)
      assert.equal(await read('orders'), `odradek\n${other}\nodradek\n`)
      assert.equal(await read('latest'), `${other}\n`)
      assert.match(await command('groups describe app'), /orders\s+0\s+2\s+3\s+1/)
      await eventually('retention deletes', async () => (await read('brief')) === '')
      assert.match(await command('doctor'), /No findings/)
    }
    scenario(
      `a run and a ${ending} of ${other} leave no trace`,
      () => inTurn(['odradek', other, 'odradek'], ending, judge),
      LONG,
    )
  }
}

scenario(
  'a finding names the configs that 1b26303 has overwritten',
  () =>
    inTurn(['1b26303', '0514b25', '1b26303', 'odradek'], 'stop', async ({ ask, before, after }) => {
      assert.notDeepEqual(after, before)
      assert.match((await ask('doctor')).stdout, /turned off retention and compaction in 3 topics/)
    }),
  LONG,
)

await run('rollback', { ownNodes: true })
