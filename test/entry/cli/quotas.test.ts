import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { runCommand } from './command.ts'

t.test('quotas are set, listed and removed', async (t) => {
  const broker = await startBroker()
  t.teardown(() => broker.stop())
  const quotas = (line: string) => runCommand(['quotas', ...line.split(' '), '-b', broker.bootstrapServers])
  const done = await quotas('set --user alice --client-defaults producer_byte_rate=1000 request_percentage=0.5')
  t.equal(done.stdout, 'Quotas of user alice, client-id <default> are set.\n')
  await quotas('remove --user alice --client-defaults producer_byte_rate')
  t.match((await quotas('list')).stdout, /^USER .*\nalice +<default> +- +request_percentage +0.5\n$/)
  await quotas('remove --user alice --client-defaults')
  t.same(JSON.parse((await quotas('list --json')).stdout), [])
  t.match(await quotas('set --user alice rate=1'), {
    code: 1,
    stderr: /There is no quota rate: use producer_byte_rate/,
  })
})
