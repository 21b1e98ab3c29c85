import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { jaasFileIn } from '../../../src/node/config/jaas-file.ts'
import { nodeListeners } from '../../../src/node/config/listeners.ts'
import { nodeSasl } from '../../../src/node/sasl.ts'
import { clientCredentials } from '../../../src/security/sasl-settings.ts'
import { temporaryDir } from '../../temporary-dir.ts'

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
const path = join(temporaryDir(), 'jaas.conf')
const OPTION = `-Djava.security.auth.login.config="${path}"`
const TEXT = `// Users of the brokers
KafkaServer {
  ${SCRAM} username="node" password="$\{node.password}";
  ${PLAIN}
    user_alice="a";
  ${PLAIN} user_alice="second" user_bob="b";
};
outside.KafkaServer { ${PLAIN} user_carol="c"; };
KafkaClient { ${PLAIN} username="alice" password="a"; };
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="zk" password="zk"; };
`

function saslWith(content: string | Buffer, more: Record<string, string> = {}) {
  writeFileSync(path, content)
  const file = {
    listeners: 'INSIDE://:1,OUTSIDE://:2',
    'listener.security.protocol.map': 'INSIDE:SASL_PLAINTEXT,OUTSIDE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'INSIDE',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-256',
    ...more,
  }
  const config = resolveConfig({ file, environment: { KAFKA_OPTS: `-Xmx1G ${OPTION} -Dnode.password=n` } })
  const { listeners, toBrokers } = nodeSasl(config, nodeListeners(config.values), true)
  const users = [...listeners.values()].map(({ passwords }) => Object.fromEntries(passwords))
  return { users, toBrokers, warnings: config.warnings }
}

t.test('a listener takes its users from its own section of the JAAS file, or else from KafkaServer', async (t) => {
  const crlf = `\uFEFF${TEXT.replaceAll('\n', '\r\n')}`
  for (const content of [TEXT, crlf, Buffer.from(crlf, 'utf16le')])
    t.strictSame(saslWith(content), {
      users: [{ alice: 'a', bob: 'b' }, { carol: 'c' }],
      toBrokers: { mechanism: 'SCRAM-SHA-256', user: 'node', password: 'n' },
      warnings: [],
    })
  const key = { 'listener.name.outside.plain.sasl.jaas.config': `${PLAIN} user_dave="d";` }
  t.strictSame(saslWith(TEXT, key).users[1], { dave: 'd' }, 'a key takes precedence')
})

t.test('a command-line tool takes its credentials from the KafkaClient section of the JAAS file', async (t) => {
  writeFileSync(path, TEXT)
  const file = jaasFileIn(`${OPTION} -Dnode.password=n`)
  t.strictSame(clientCredentials({ 'sasl.mechanism': 'PLAIN' }, file), {
    mechanism: 'PLAIN',
    user: 'alice',
    password: 'a',
  })
})

t.test(
  '-Djava.security.auth.login.config=PATH in KAFKA_OPTS is also recognized with quotation marks, with == in place of =, or with a file: URL',
  async (t) => {
    const property = '-Djava.security.auth.login.config'
    for (const option of [
      `${property}=/a`,
      `"${property}=/a"`,
      `${property}==/a`,
      `${property}='/a'`,
      `${property}=file:///a`,
    ])
      t.equal(jaasFileIn(`-Da=b ${option} -ea`)?.name, 'the JAAS file /a', option)
    t.equal(jaasFileIn('-Xmx1G'), undefined)
  },
)

t.test('the error for an unusable JAAS file gives the file, the line and the reason, but no secret', async (t) => {
  const refused: [string | Buffer, RegExp][] = [
    [`KafkaServer {\n${PLAIN}\nuser_a="hush"\n};`, /line 4: the entry of .* does not end with a semicolon/],
    [`KafkaServer {\n${PLAIN} user_a="hush;\n};`, /line 2: a quotation mark is not closed/],
    [`KafkaServer {\n${PLAIN} user_a="hush";\n}\n`, /line 3: the section KafkaServer does not end with };/],
    [`KafkaServer {\n${PLAIN} user_a="$\{hush}";\n};`, /line 2: a value refers to a system property/],
    ['KafkaServer {};\nKafkaServer {};', /line 2: there is a second section KafkaServer/],
    [`${PLAIN} user_a="hush";`, /line 1: expected a section/],
    [Buffer.from(TEXT, 'utf16le'), /not text in UTF-8/],
    [`KafkaClient { ${PLAIN}; };`, /has no section inside.KafkaServer or KafkaServer/],
    [`KafkaServer { ${SCRAM}; };`, /lacks .*PlainLoginModule, which mechanism PLAIN needs/],
    [`KafkaServer { ${PLAIN}; ${SCRAM}; };`, /needs the options username and password/],
  ]
  for (const [content, reason] of refused)
    t.throws(() => saslWith(content), { message: new RegExp(`^(?!.*hush).*jaas\\.conf.*${reason.source}`) })
})

t.test('if no listener needs the JAAS file, a syntax error in the file causes only a warning', async (t) => {
  const keys = { 'sasl.enabled.mechanisms': 'SCRAM-SHA-256', 'sasl.jaas.config': `${SCRAM} username="a" password="b";` }
  t.match(saslWith('rubbish', keys).warnings, [/jaas\.conf of KAFKA_OPTS cannot be read: line 1/])
})

t.test('the name of an option may be quoted, and a word may have any letters', async (t) => {
  const users = `${PLAIN} "user_ann@example.com"="a" 'user_o brien'=b user_müller=größe;`
  const expected = { 'ann@example.com': 'a', 'o brien': 'b', müller: 'größe' }
  const key = { 'listener.name.outside.plain.sasl.jaas.config': users }
  t.strictSame(saslWith(`KafkaServer { ${users} ${SCRAM} username=n password=p; };`, key).users, [expected, expected])
})

t.test("a node's own login may stand in another module of its section, unless its own module has one", async (t) => {
  const plain = `${PLAIN} username="of-plain" password="p" user_alice="a";`
  for (const [scram, user] of [
    [`${SCRAM};`, 'of-plain'],
    ['', 'of-plain'],
    [`${SCRAM} username="of-scram" password="p";`, 'of-scram'],
  ])
    t.strictSame(saslWith(`KafkaServer { ${plain} ${scram} };`).toBrokers, {
      mechanism: 'SCRAM-SHA-256',
      user,
      password: 'p',
    })
})

t.test('the users of the JAAS file count if sasl.jaas.config without a prefix names none', async (t) => {
  const login = `${PLAIN} username="node" password="p"`
  t.strictSame(saslWith(TEXT, { 'sasl.jaas.config': `${login};` }).users, [{ alice: 'a', bob: 'b' }, { carol: 'c' }])
  t.strictSame(saslWith(TEXT, { 'sasl.jaas.config': `${login} user_eve="e";` }).users, [{ eve: 'e' }, { eve: 'e' }])
  t.strictSame(saslWith(TEXT, { 'listener.name.outside.plain.sasl.jaas.config': `${login};` }).users[1], {})
})
