import t from 'tap'
import { STANDARD_AUTHORIZER } from '../../api/authorization.ts'
import { start } from '../../tools/controls/setup.ts'
import { consume, doctor, kindsOf, onlyFinding } from '../../tools/findings/setup.ts'
import { until } from '../../until.ts'
import { runCommand } from './command.ts'

t.test(
  'doctor exits with 0 if it finds no problems, with 2 if it finds some, and with 1 if it cannot run its checks',
  async (t) => {
    const { broker, kafka } = await start(t, { orders: {} })
    const at = broker.bootstrapServers
    t.same(await doctor(at), { code: 0, stdout: 'No findings.\n', stderr: '' })
    await broker.produce('orders', ['a'])
    await consume(t, kafka, 'orders', { groupId: 'red\u001b[31m', fromBeginning: false })
    const finding = await onlyFinding(t, broker)
    const { code, stdout } = await doctor(at)
    t.equal(code, 2)
    t.match(stdout, /^warning \[missed-records\] Group red\\u001b\[31m began.*\n {2}- .*Errors: 0, warnings: 1\.\n$/s)
    t.same(JSON.parse((await doctor(at, '--json')).stdout), { findings: [finding], unchecked: [] })
    t.equal((await doctor(at, '--ignore', 'missed-records')).code, 0)
    t.same(await doctor(at, '--cluster-only'), { code: 0, stdout: 'No findings.\n', stderr: '' })
    t.match(await doctor(at, '--watch', '1h'), { code: 1, stderr: /--watch 1h: must be/ })
  },
)

t.test('doctor shows a user only what the ACLs allow, and says what it could not check', async (t) => {
  const config = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': true }
  const { broker, kafka } = await start(t, { orders: {}, secret: {} }, { config })
  const at = broker.bootstrapServers
  const hide = (...resource: string[]) =>
    runCommand(['acls', 'add', '-b', at, '--allow-principal', 'User:other', '--operation', 'All', ...resource])
  await broker.produce('orders', ['a', 'b'])
  await broker.produce('secret', ['a'])
  const stuck = await consume(t, kafka, 'orders')
  await broker.waitForNoLag('billing')
  stuck.pause([{ topic: 'orders' }])
  await stuck.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
  const spy = await consume(t, kafka, 'secret', { groupId: 'spies', fromBeginning: false })
  await until(async () => (await kindsOf(broker)).length)
  spy.pause([{ topic: 'secret' }])
  t.match(await doctor(at), { code: 2, stdout: /secret/ })
  t.match(await hide('--topic', 'secret'), { code: 0 })
  await broker.clock.advance('15s', { keepSessions: true })
  t.match(await doctor(at), { code: 0, stdout: /^No findings/ }, 'a hidden topic is neither named nor missing')
  t.match(await hide('--cluster'), { code: 0 })
  const incomplete = await doctor(at)
  t.match(incomplete, { code: 0, stdout: /^Not checked:\n.*CLUSTER_AUTHORIZATION_FAILED/ })
  t.match(incomplete.stdout, /\nNo findings in what could be checked\.\n$/)
  t.match(
    incomplete.stdout,
    '- The history of clients and groups could not be checked. The ACLs do not allow this user',
  )
  const watched = await doctor(at, '--watch', '10ms')
  t.match(watched, { code: 2, stdout: /billing is stuck at or near offset 1/ }, '--watch needs no history')
})
