import { once } from 'node:events'
import Module from 'node:module'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { Thread } from '../../../src/base/system/thread.ts'
import type { Question } from './thread-program.ts'

function threadOf(t: Test, data?: { idleMs: number }): Thread<Question, unknown> {
  const unbundled = '../test/base/system/thread-program.ts'
  const thread = new Thread<Question, unknown>({ name: 'test', unbundled, data })
  t.teardown(() => thread.end())
  return thread
}

t.test(
  'if a worker thread fails or exits, pending calls are rejected, and the next call starts a new thread',
  async (t) => {
    const thread = threadOf(t)
    const unanswered = t.rejects(thread.call('never'), { name: 'RangeError', message: 'planted' })
    const first = await thread.call('id')
    t.equal(await thread.call('id'), first)
    await Promise.all([unanswered, t.rejects(thread.call('throw'), /planted/)])
    t.not(await thread.call('id'), first)
    await t.rejects(thread.call('exit'), /the test thread has ended/)
  },
)

t.test('an idle thread ends, and the next call starts a new thread', async (t) => {
  const thread = threadOf(t, { idleMs: 1 })
  const started = once(process, 'worker')
  const answer = thread.call('id')
  const [worker] = await started
  const exited = once(worker, 'exit')
  const first = await answer
  worker.ref()
  await exited
  t.not(await thread.call('id'), first)
})

t.test(
  "a worker thread inherits no Node flags or environment variables, but does load Yarn Plug'n'Play if the main thread uses it",
  async (t) => {
    t.same(await threadOf(t).call('inherited'), [])
    const loader = join(t.testdir({ '.pnp.cjs': '' }), '.pnp.cjs')
    Object.assign(Module, { findPnpApi: () => ({ resolveRequest: () => loader }) })
    t.teardown(() => void Reflect.deleteProperty(Module, 'findPnpApi'))
    t.same(await threadOf(t).call('inherited'), ['--require', loader])
  },
)

t.test('if the script of a worker thread is missing, the error says how to build the script', async (t) => {
  const thread = new Thread({ name: 'missing', unbundled: 'missing.js' })
  t.throws(() => thread.start(), /the missing thread is not built: run npm run build/)
  await t.rejects(thread.call(1), /is not built/)
})
