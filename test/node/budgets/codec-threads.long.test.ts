import t, { type Test } from 'tap'
import { MIB } from '../../../src/base/byte-size.ts'
import { memoryBytes } from '../../../src/base/system/memory.ts'
import { defaultCodecThreads } from '../../../src/node/broker/codec-thread-count.ts'
import { Program } from '../broker-process.ts'

const CONTROLS = /controls"?: ?"?(?:http:..)?([^\s,"]+)/

/** Writes one batch that is load enough, and returns whether the node has started a thread. */
async function startsThread(t: Test, ...flags: string[]): Promise<boolean> {
  const args = ['start', '--port=0', '--controls=0', '--topic=a:1', '--set=compression.type=gzip', ...flags]
  const program = new Program({ args })
  t.teardown(() => program.kill())
  await program.waitFor('it named its controls', ({ stdout }) => CONTROLS.test(stdout) && stdout.endsWith('\n'))
  const url = `http://${CONTROLS.exec(program.stdout)![1]}`
  const body = JSON.stringify({ records: [{ value: 'x'.repeat(600_000) }] })
  const headers = { 'content-type': 'application/json' }
  t.equal((await fetch(`${url}/topics/a/messages`, { method: 'POST', headers, body })).status, 200)
  const metrics = await (await fetch(`${url}/metrics`)).text()
  await program.kill()
  return /^odradek_memory_budget_used_bytes.*"codecThreads"\S* (\d+)/m.exec(metrics)![1] !== '0'
}

t.test('by default only a node that runs alone has codec threads, and the key decides otherwise', async (t) => {
  t.equal(await startsThread(t), defaultCodecThreads(memoryBytes()) > 0)
  t.notOk(await startsThread(t, '--owned'), 'the broker of a test')
  t.notOk(await startsThread(t, '--brokers=2'), 'a cluster in one process')
  t.notOk(await startsThread(t, `--set=odradek.memory.max.bytes=${500 * MIB}`), 'little memory')
  t.ok(await startsThread(t, '--owned', '--set=odradek.codec.threads=1'))
})
