import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { batchOf, Wire } from '../api/harness.ts'
import { withoutSignals } from '../platform.ts'
import { ROOT, startBrokerProcess } from './broker-process.ts'

t.test('a broker with a record in each of 300 partitions stops cleanly', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'odradek-stop-'))
  t.teardown(() => rmSync(home, { recursive: true, force: true }))
  const dataDir = join(home, 'data')
  const { program, port } = await startBrokerProcess({ args: ['--data-dir', dataDir, '--topic', 't:300'] })
  const wire = await Wire.open(port)
  const partitionData = Array.from({ length: 300 }, (_, index) => ({ index, records: batchOf(['one']) }))
  const topicData = [{ name: 't', partitionData }]
  const { responses } = await wire.send(API_KEY.PRODUCE, 9, { acks: -1, timeoutMs: 60_000, topicData })
  t.ok(responses[0]!.partitionResponses.every(({ errorCode }) => errorCode === 0))
  wire.close()
  program.signal('SIGTERM')
  t.equal((await program.exited).code, 0)
  t.ok(existsSync(join(dataDir, '.kafka_cleanshutdown')))
})

/**
 * Sends SIGTERM to a process that takes `stopMs` to shut down, and returns its exit code. The shutdown times out after
 * 200 ms, unless log flushing is still making progress.
 *
 * @param flushedLogs JavaScript code that the process evaluates to check progress. It gives the number of logs flushed
 *   so far, or undefined if no flush is running.
 */
async function exitCode(stopMs: number, flushedLogs: string): Promise<number> {
  const module = pathToFileURL(join(ROOT, 'src/entry/process/process-shutdown.ts')).href
  const script = `
    import { ProcessShutdown } from '${module}'
    let stopping = false
    const stop = () => { stopping = true; return new Promise((resolve) => setTimeout(resolve, ${stopMs})) }
    new ProcessShutdown().stopWith(Promise.resolve(), stop, 200, () => ${flushedLogs})
    setInterval(() => {}, 1000)
    console.log('ready')`
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: ['ignore', 'pipe', 'inherit'] })
  await once(child.stdout, 'data')
  child.kill('SIGTERM')
  const [code] = await once(child, 'exit')
  return code as number
}

t.test(
  'a shutdown that exceeds its timeout gets more time if it is flushing logs, and otherwise ends with exit code 1',
  { skip: withoutSignals },
  async (t) => {
    t.equal(await exitCode(1000, 'stopping ? 1 : undefined'), 0)
    t.equal(await exitCode(100_000, 'undefined'), 1)
  },
)
