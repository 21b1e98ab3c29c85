// Apache Kafka runs on a directory of the development profile, which must not take that for a loss.
import assert from 'node:assert/strict'
import { runCommand } from '../../../test/entry/cli/command.ts'
import { eventually, scenario } from '../../lib/runner.js'
import { SharedNode } from './node.js'

const CONFIG = {
  'odradek.profile': 'development',
  'log.initial.task.delay.ms': 0,
  'log.retention.check.interval.ms': 200,
}
const TOPICS = { orders: 'retention.ms=3600000', brief: 'retention.ms=1', latest: 'cleanup.policy=compact' }

/** Each program writes its name, and the first two commit. `ending` is how Apache Kafka ends. */
async function roundTrip(ending) {
  const node = await SharedNode.create(CONFIG)
  const command = async (line, input) => {
    const { code, stdout, stderr } = await runCommand([...line.split(' '), '-b', node.bootstrap], input)
    assert.equal(code, 0, stdout + stderr)
    return stdout
  }
  const configs = () => Promise.all(Object.keys(TOPICS).map((topic) => command(`configs describe topic ${topic}`)))
  const read = (topic) => command(`consume ${topic} --from-beginning --exit`)
  try {
    await node.format('odradek')
    let before
    for (const [turn, program] of ['odradek', 'apache', 'odradek'].entries()) {
      await (turn === 2 ? node[ending]() : node.stop())
      await node.start(program)
      if (turn === 0)
        for (const pair of Object.entries(TOPICS)) await command(`topics create ${pair.join(' --config ')}`)
      before ??= await configs()
      for (const topic of ['orders', 'brief']) await command(`produce ${topic}`, program)
      // Only a segment that the first run has not written to can look foreign.
      if (turn === 1) await command('produce latest -K :', `writer:${program}`)
      if (turn < 2) await command('groups reset-offsets app --topic orders --to-latest --execute')
    }
    assert.deepEqual(await configs(), before)
    assert.equal(await read('orders'), 'odradek\napache\nodradek\n')
    assert.equal(await read('latest'), 'apache\n')
    assert.match(await command('groups describe app'), /orders\s+0\s+2\s+3\s+1/)
    await eventually('retention deletes', async () => (await read('brief')) === '')
    assert.match(await command('doctor'), /No findings/)
  } finally {
    await node.remove()
  }
}

for (const ending of ['stop', 'kill'])
  scenario(`a run and a ${ending} of Apache Kafka leave no trace`, () => roundTrip(ending), { deadlineMs: 600_000 })
