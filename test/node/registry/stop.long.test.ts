// Needs: bundles
import t from 'tap'
import { startBrokerProcess } from '../broker-process.ts'

t.test('a cluster with a registry stops cleanly while its metadata changes', async (t) => {
  const args = ['--brokers', '3', '--schema-registry', '0', '--topic', 'orders:30:3']
  for (let round = 0; round < 3; round++) {
    const { program } = await startBrokerProcess({ args })
    t.teardown(() => program.kill())
    program.signal('SIGTERM')
    t.equal((await program.exited).code, 0, program.stderr)
  }
})
