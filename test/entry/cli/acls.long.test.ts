import t, { type Test } from 'tap'
import { GuardedNode, onCluster } from '../../api/authorization.ts'
import { runCommand, wordsOf } from './command.ts'

const current = (type: string, name: string, pattern: string, ...entries: string[]) =>
  `ACLs for resource \`ResourcePattern(resourceType=${type}, name=${name}, patternType=${pattern})\`: \n ` +
  `${entries.map((entry) => `\t(${entry})`).join('\n')} \n\n`
const of = (principal: string, operation: string, host = '*', permissionType = 'ALLOW') =>
  `principal=${principal}, host=${host}, operation=${operation}, permissionType=${permissionType}`

t.test(
  'the add, list and remove subcommands of odradek acls have the same behaviour and output as kafka-acls',
  async (t) => {
    const node = await GuardedNode.start(t)
    await node.allow(onCluster('DESCRIBE'), onCluster('ALTER'))
    const { host, port } = node.broker.listeners[0]!.advertised
    const acls = (...args: string[]) => runCommand(['acls', ...args, '--bootstrap-server', `${host}:${port}`])
    const fine = async (t: Test, args: string[], stdout: string, stderr = '') => {
      const done = await acls(...args)
      t.strictSame([done.code, done.stdout, done.stderr], [0, stdout, stderr], args.join(' '))
    }
    const refused = async (t: Test, args: string[], stderr: RegExp) => {
      const done = await acls(...args)
      t.strictSame([done.code, done.stdout], [1, ''], args.join(' '))
      t.match(done.stderr, stderr, args.join(' '))
    }

    await fine(t, ['list', '--topic', 'orders'], '')
    const alice = ['--allow-principal', 'User:alice']
    await fine(
      t,
      ['add', ...alice, '--operation', 'Read', '--operation', 'DescribeConfigs', '--topic', 'orders'],
      `Adding ${current('TOPIC', 'orders', 'LITERAL', of('User:alice', 'READ'), of('User:alice', 'DESCRIBE_CONFIGS'))}`,
    )
    await fine(
      t,
      [
        'add',
        '--deny-principal',
        'User:bob',
        '--deny-host',
        '10.0.0.1',
        '--group',
        'g-',
        '--resource-pattern-type',
        'prefixed',
      ],
      `Adding ${current('GROUP', 'g-', 'PREFIXED', of('User:bob', 'ALL', '10.0.0.1', 'DENY'))}`,
    )
    await fine(
      t,
      ['list', '--group', 'g-1', '--resource-pattern-type', 'match'],
      `Current ${current('GROUP', 'g-', 'PREFIXED', of('User:bob', 'ALL', '10.0.0.1', 'DENY'))}`,
    )
    const consumer = ['--consumer', '--topic', 'sales', '--group', 'billing', '--allow-principal', 'User:carol']
    const carols = [
      current('GROUP', 'billing', 'LITERAL', of('User:carol', 'READ')),
      current('TOPIC', 'sales', 'LITERAL', of('User:carol', 'READ'), of('User:carol', 'DESCRIBE')),
    ]
    await fine(t, ['add', ...consumer], `Adding ${carols[1]}Adding ${carols[0]}`)
    const { stdout } = await acls('list', '--principal', 'User:carol')
    for (const operation of ['READ', 'DESCRIBE']) t.match(stdout, `\t(${of('User:carol', operation)})`)
    t.notMatch(stdout, /alice|bob/)
    await fine(t, ['remove', ...consumer], 'Removed 3 ACLs.\n')
    await fine(t, ['list', '--principal', 'User:carol'], '')
    const producer = [
      '--producer',
      '--idempotent',
      '--topic',
      'sales',
      '--transactional-id',
      'x',
      '--allow-principal',
      'User:carol',
    ]
    await fine(
      t,
      ['add', ...producer],
      `Adding ${current('TOPIC', 'sales', 'LITERAL', ...['WRITE', 'DESCRIBE', 'CREATE'].map((one) => of('User:carol', one)))}` +
        `Adding ${current('CLUSTER', 'kafka-cluster', 'LITERAL', of('User:carol', 'IDEMPOTENT_WRITE'))}` +
        `Adding ${current('TRANSACTIONAL_ID', 'x', 'LITERAL', ...['WRITE', 'DESCRIBE'].map((one) => of('User:carol', one)))}`,
    )
    await fine(t, ['remove', '--topic', 'sales'], 'Removed 3 ACLs.\n')
    const kept = 'User:alice is still allowed DescribeConfigs on topic orders.\n'
    for (const count of ['1 ACL', '0 ACLs'])
      await fine(t, ['remove', ...alice, '--operation', 'Read', '--topic', 'orders'], `Removed ${count}.\n`, kept)

    await refused(t, ['add', '--topic', 't'], /add --allow-principal or --deny-principal/)
    await refused(t, ['add', ...alice], /No resource given/)
    await refused(t, ['add', '--allow-principal', 'alice', '--topic', 't'], /"alice" is not a principal/)
    await refused(
      t,
      ['add', ...alice, '--topic', 't', '--operation', 'ClusterAction'],
      /does not apply to TOPIC: choose one of ALL, READ/,
    )
    await refused(t, ['add', ...alice, '--topic', 't', '--consumer'], /--consumer needs --topic and --group/)
    await refused(t, ['add', ...alice, '--topic', 't', '--producer', '--operation', 'Read'], /leave out --operation/)
    await refused(
      t,
      ['remove', '--topic', 'orders', '--operation', 'Read'],
      /No principal given: .* give only the resource/,
    )
    await refused(t, ['add', ...alice, '--topic', 't', '--resource-pattern-type', 'any'], /resource-pattern-type/)
    await refused(t, ['remove', '--topic', 't', '--idempotent'], /--idempotent needs --producer/)
    await refused(t, [], /acls list, add or remove/)
    await node.allowNothing()
    await refused(t, ['list'], /CLUSTER_AUTHORIZATION_FAILED/)
    await refused(t, ['add', ...alice, '--topic', 't'], /CLUSTER_AUTHORIZATION_FAILED/)
  },
)

t.test(
  'the command `odradek cluster` shows the cluster id, features and brokers even to a user who has no permissions',
  async (t) => {
    const node = await GuardedNode.start(t)
    const { host, port } = node.broker.listeners[0]!.advertised
    const server = ['--bootstrap-server', `${host}:${port}`]
    const { code, stdout, stderr } = await runCommand(['cluster', ...server])
    t.strictSame([code, stderr], [0, ''])
    t.match(stdout, /^Cluster: \S+\nController: unknown; needs DESCRIBE on the cluster\nFeatures: .*\n\nBROKER/)
    t.match(await runCommand(['quorum', 'status', ...server]), {
      code: 1,
      stderr: /^odradek: Quorum: Not authorized for the cluster\. \(CLUSTER_AUTHORIZATION_FAILED\)\n$/,
    })
  },
)

t.test('acls remove says what the principal still may do on the resource', async (t) => {
  const node = await GuardedNode.start(t, { 'super.users': 'User:ANONYMOUS', 'allow.everyone.if.no.acl.found': 'true' })
  const { host, port } = node.broker.listeners[0]!.advertised
  const acls = (line: string) => runCommand(['acls', ...wordsOf(line), '-b', `${host}:${port}`])
  const prefixed = '--resource-pattern-type prefixed'
  for (const line of [
    '--allow-principal User:alice --producer --topic orders',
    `--allow-principal User:* --operation Read --topic ord ${prefixed}`,
    '--deny-principal User:alice --operation Create --topic *',
    '--allow-principal User:alice --topic other --group billing',
  ])
    await acls(`add ${line}`)
  t.same(await acls('remove --allow-principal User:alice --topic orders'), {
    code: 0,
    stdout: 'Removed 0 ACLs.\n',
    stderr:
      'User:alice is still allowed Describe, Write on topic orders.\n' +
      'User:alice is still allowed Read on topic ord (prefixed), as User:*.\n',
  })
  t.match((await acls(`remove --allow-principal User:alice --topic ot ${prefixed}`)).stderr, 'All on topic other.')
  t.match((await acls('remove --group billing')).stderr, /^No ACL is left on group billing, so allow.everyone/)
  t.match((await acls('remove --allow-principal User:ANONYMOUS --topic x')).stderr, /is a super user/)
})
