import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import t, { type Test } from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Sessions } from '../../../src/tools/console/sessions.ts'
import { STANDARD_AUTHORIZER } from '../../api/authorization.ts'
import { runCommand, wordsOf } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { loggedIn, routesAt } from '../console/routes.ts'
import { QUICK, start } from '../controls/setup.ts'
import { doctor, every, KEEP_SESSIONS, send } from './setup.ts'

const shellWords = (line: string): string[] =>
  execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' })
    .trimEnd()
    .split('\n')

const USERS = ['admin', 'alice', 'bruno', 'carla', 'dora', 'emil']

/** All users connect from one host, with one client id. Bruno may use the topics and groups of his team. */
async function sharedCluster(t: Test) {
  const config = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:admin;User:ANONYMOUS' }
  const sasl = { users: Object.fromEntries(USERS.map((user) => [user, `${user}-secret`])) }
  const topics = { orders: { seed: ['a'] }, payroll: { seed: ['a'] } }
  const { broker } = await start(t, topics, { console: true, sasl, config })
  const at = broker.bootstrapServers
  const home = temporaryDir()
  const as = (user: string) => {
    const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required username="${user}" password="${user}-secret";`
    writeFileSync(join(home, user), `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}`)
    return ['--command-config', join(home, user)]
  }
  const command = (user: string, line: string) => runCommand([...wordsOf(line), '-b', at, ...as(user)])
  const kafkaOf = (username: string, password = `${username}-secret`) =>
    new Kafka({
      ...{ clientId: 'app', brokers: [at], logLevel: logLevel.NOTHING, retry: { retries: 0 } },
      sasl: { mechanism: 'plain', username, password },
    })
  async function write(user: string, topic: string, options = {}) {
    const producer = kafkaOf(user).producer(options)
    try {
      await producer.connect()
      await send(producer, topic)
    } finally {
      await producer.disconnect()
    }
  }
  await command('admin', 'acls add --allow-principal User:bruno --topic orders --topic payroll --group pay')
  const examine = (user = 'admin') => doctor(at, ...as(user))
  const events = async () => (await broker.activity.events()).map(({ text }) => text).join('\n')
  return { broker, home, command, kafkaOf, write, examine, events }
}

t.test('the printed commands give each kind of client what it needs, and nothing else', async (t) => {
  const { command, kafkaOf, write, examine } = await sharedCluster(t)
  const work: Record<string, (kafka: Kafka) => Promise<unknown>> = {
    alice: () => write('alice', 'orders'),
    async carla(kafka) {
      const consumer = kafka.consumer({ groupId: '-billing', ...QUICK, retry: { retries: 0 } })
      try {
        await consumer.subscribe({ topic: 'orders', fromBeginning: true })
        await new Promise((resolve, reject) => {
          consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error))
          consumer.on(consumer.events.COMMIT_OFFSETS, resolve)
          consumer.run({ eachMessage: async () => {} }).catch(reject)
        })
      } finally {
        await consumer.disconnect()
      }
    },
    async dora(kafka) {
      const producer = kafka.producer({ transactionalId: "dora's id", retry: { retries: 3, initialRetryTime: 10 } })
      try {
        await producer.connect()
        const transaction = await producer.transaction()
        await send(transaction, 'orders')
        const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '1' }] }]
        await transaction.sendOffsets({ consumerGroupId: 'copy', topics })
        await transaction.commit()
      } finally {
        await producer.disconnect()
      }
    },
    async emil() {
      for (const line of [
        'topics create new --if-not-exists',
        'configs alter topic new --add-config retention.ms=9000000',
        'configs describe topic new',
        'topics truncate new --to-offset 0',
        'topics delete new',
      ]) {
        const { code, stderr } = await command('emil', line)
        if (code !== 0) throw new Error(stderr)
      }
    },
  }
  const given = new Map<string, string[]>()
  for (const [user, attempt] of Object.entries(work)) {
    const lines: string[] = []
    for (;;) {
      const failure = await attempt(kafkaOf(user)).then(
        () => undefined,
        (error) => error,
      )
      await write('bruno', 'orders')
      const printed = new Set((await examine()).stdout.match(/odradek acls add .*/g))
      if (printed.size === 0) {
        t.error(failure, `${user} works`)
        break
      }
      for (const line of printed) {
        if (lines.includes(line)) throw new Error(`printed again: ${line}`)
        lines.push(line)
        t.match(await runCommand(shellWords(line).slice(1)), { code: 0 })
      }
    }
    given.set(
      user,
      lines
        .map((line) =>
          shellWords(line)
            .slice(0, -4)
            .join(' ')
            .replace(`odradek acls add --allow-principal User:${user} --operation `, ''),
        )
        .sort(),
    )
  }
  t.same(Object.fromEntries(given), {
    alice: ['Describe --topic orders', 'Write --topic orders'],
    carla: ['Describe --group=-billing', 'Describe --topic orders', 'Read --group=-billing', 'Read --topic orders'],
    dora: [
      ...['Describe --topic orders', "Describe --transactional-id dora's id", 'Read --group copy'],
      ...['Read --topic orders', 'Write --topic orders', "Write --transactional-id dora's id"],
    ].sort(),
    emil: ['AlterConfigs', 'Create', 'Delete', 'Describe'].map((operation) => `${operation} --topic new`),
  })
  for (const user of given.keys()) {
    t.notMatch((await command('admin', `acls list --principal User:${user}`)).stdout, /CLUSTER|PREFIXED|name=(\*|pay)/)
    await t.rejects(write(user, 'payroll'), /Not authorized/)
  }
})

t.test('a finding names the denied user, while another one works with the same client id', async (t) => {
  const { broker, write, examine, events } = await sharedCluster(t)
  await every(broker, '5s', 4, async () => {
    await t.rejects(write('alice', 'payroll'))
    await write('bruno', 'payroll')
  })
  const { code, stdout } = await examine()
  t.equal(code, 2)
  for (const text of [stdout, await events()]) {
    t.match(text, /User:alice is denied Describe on topic payroll.*--allow-principal User:alice --operation Describe/s)
    t.notMatch(text, 'bruno')
  }
  await broker.clock.advance('31s', KEEP_SESSIONS)
  t.equal((await examine()).code, 0, 'a client that has been given another user ends the finding')
})

t.test('a denial is no finding once the client works with the right user', async (t) => {
  const { broker, write, examine } = await sharedCluster(t)
  await every(broker, '5s', 4, () => t.rejects(write('alice', 'payroll')))
  t.equal((await examine()).code, 2)
  await write('bruno', 'payroll')
  t.equal((await examine()).code, 0)
})

t.test('a Deny rule is named in place of a command, to those who may list ACLs', async (t) => {
  const { command, write, examine } = await sharedCluster(t)
  await command(
    'admin',
    'acls add --deny-principal User:* --operation Write --topic pay --resource-pattern-type prefixed',
  )
  await t.rejects(write('bruno', 'payroll'))
  t.match(await command('alice', 'groups describe secret'), { code: 1 })
  const { stdout } = await examine()
  t.match(
    stdout,
    /User:bruno is denied Write on topic payroll.*: Deny Write on the prefix pay for User:\* from any host\.\n/,
  )
  t.match(stdout, 'User:alice is denied Describe on group secret')
  await command('admin', 'acls add --allow-principal User:bruno --operation DescribeConfigs --cluster')
  const ofBruno = (await examine('bruno')).stdout
  t.match(ofBruno, /denied Write on topic payroll\. A Deny rule decides/)
  t.notMatch(ofBruno, /prefix|secret/)
})

t.test('no command is printed for a name that an ACL would read as a wildcard', async (t) => {
  const { command, examine } = await sharedCluster(t)
  for (const group of ['*', "' padded'", "a';b"]) await command('alice', `groups delete ${group}`)
  const { stdout } = await examine()
  t.equal(stdout.match(/No command can allow just this name/g)?.length, 3)
  t.notMatch(stdout, 'acls add')
})

t.test('a user without rights on the cluster causes no finding by looking', async (t) => {
  const { broker, home, command, examine, events } = await sharedCluster(t)
  await command('admin', 'acls add --allow-principal User:carla --topic orders --group a')
  await command('admin', 'groups reset-offsets a --topic orders --to-earliest --execute')
  const page = routesAt(broker.consoleUrl, loggedIn('carla:carla-secret'))
  await every(broker, '5s', 4, async (round) => {
    for (const path of ['state', 'cluster', 'findings', 'past', 'groups', 'topics', 'disks', 'flow', 'journal'])
      await page.get(path)
    await examine('carla')
    t.match(
      await command(
        'carla',
        `dump --without configs --without groups --without schemas --output ${join(home, `dump-${round}`)}`,
      ),
      { code: 0, stderr: String },
    )
  })
  t.match(await examine(), { code: 0, stdout: 'No findings.\n' })
  t.match(await events(), /odradek-console got CLUSTER_AUTHORIZATION_FAILED.*User:carla/, 'no client hides by its id')
  await every(broker, '5s', 4, () => command('carla', 'cluster'))
  t.match(await examine(), { code: 0 })
})

t.test('a failed login names the user that it has claimed, and no password', async (t) => {
  const { command, kafkaOf, events } = await sharedCluster(t)
  for (const user of ['alice', 'no\nbody']) await t.rejects(kafkaOf(user, 'wrong-password').admin().connect())
  t.match(await events(), /claimed user: "alice".*claimed user: "no\\nbody"/s)
  t.notMatch(await events(), 'wrong-password')
  await command('admin', 'acls add --allow-principal User:bruno --operation DescribeConfigs --cluster')
  t.match((await command('admin', 'watch --exit')).stdout, 'claimed user')
  const { stdout } = await command('bruno', 'watch --exit')
  t.same([/invalid username/i.test(stdout), stdout.includes('claimed user')], [true, false])
})

t.test('the console tries first the mechanism with which a login has succeeded', async (t) => {
  const { broker, command } = await sharedCluster(t)
  await command('admin', 'users set frida --password secret')
  const [host, port] = broker.bootstrapServers.split(':') as [string, string]
  const sessions = new Sessions({
    ...{ system: createSystem(), servers: [{ host, port: Number(port) }], security: {} },
    mechanisms: ['PLAIN', 'SCRAM-SHA-256'],
  })
  t.teardown(() => sessions.close())
  for (const version of ['a', 'b', 'c'])
    await sessions.clientOf({ user: 'frida', password: 'secret' }, 'brokers', version)
  const events = await broker.activity.events({ withTools: true })
  t.match(
    events.filter(({ kind }) => kind === 'refused'),
    [{ count: 1, message: /frida/ }],
  )
})
