import t from 'tap'
import { clientOf, start } from '../../../tools/controls/setup.ts'
import { runCommand } from '../command.ts'

t.test('tables escape the control characters in ids', async (t) => {
  const { broker } = await start(t, { orders: 1 })
  const id = 'a\u001b[31m\u0007\nb'
  const run = (...args: string[]) => runCommand([...args, '--bootstrap-server', broker.bootstrapServers])
  const producer = clientOf(broker, id).producer({ transactionalId: id })
  t.teardown(() => producer.disconnect())
  await producer.connect()
  await producer.transaction()
  for (const args of [
    ['groups', 'reset-offsets', id, '--topic', 'orders', '--to-earliest', '--execute'],
    ['groups', 'list'],
    ['groups', 'describe', id],
    ['transactions', 'list'],
    ['kafka-consumer-groups', '--list'],
    ['kafka-consumer-groups', '--describe', '--all-groups'],
  ]) {
    const { stdout, stderr } = await run(...args)
    t.match(stdout, String.raw`a\u001b[31m\u0007\u000ab`)
    t.notMatch(stdout + stderr, /[^\P{Cc}\t\n]/u)
  }
})
