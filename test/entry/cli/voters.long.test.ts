import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Program, ready } from '../../node/broker-process.ts'
import { freePorts } from '../../soak/nodes.ts'
import { until } from '../../until.ts'
import { runCommand } from './command.ts'

const CLUSTER_ID = 'dm90ZXJzLWFyZS1hZGRlZA'

t.test(
  'quorum add-controller and remove-controller change the voters, and refuse what would end the quorum',
  async (t) => {
    const home = t.testdir()
    const ports = await freePorts(new SeededRandom(1), 4)
    const fileOf = (id: number) => join(home, `${id}.properties`)
    const programs: Program[] = []
    const start = async (id: number, extra = '') => {
      const lines = [
        `node.id=${id}`,
        `process.roles=${id === 1 ? 'broker,' : ''}controller`,
        `listeners=CONTROLLER://127.0.0.1:${ports[id]}${id === 1 ? `,PLAINTEXT://127.0.0.1:${ports[0]}` : ''}`,
        'controller.listener.names=CONTROLLER',
        'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'allow.everyone.if.no.acl.found=true',
        `controller.quorum.${id === 1 ? 'voters=1@' : 'bootstrap.servers='}127.0.0.1:${ports[1]}`,
        `log.dirs=${join(home, String(id)).replaceAll('\\', '/')}`,
      ]
      writeFileSync(fileOf(id), [...lines, extra].join('\n'))
      await runCommand(['storage', 'format', '-t', CLUSTER_ID, '-c', fileOf(id), '-N'])
      programs.push((await ready(new Program({ args: ['start', '--config', fileOf(id)] }))).program)
    }
    const odradek = (...args: string[]) => runCommand([...args, '-b', `127.0.0.1:${ports[0]}`])
    const add = (...args: string[]) => odradek('quorum', 'add-controller', '-c', fileOf(2), ...args)
    const remove = (...args: string[]) => odradek('quorum', 'remove-controller', ...args)
    const voters = async () => (await odradek('quorum', 'replication')).stdout.match(/Leader|Follower/g)?.length

    await start(1)
    t.match(await remove('1'), { code: 1, stderr: /First run: odradek features set kraft.version=1/ })
    await odradek('features', 'set', 'kraft.version=1')
    t.match(await remove('1'), { code: 1, stderr: /the only voter/ })
    for (const words of [
      ['quorum', 'remove-controller'],
      ['cluster', 'ok-to-stop'],
    ])
      t.match(await odradek(...words, ''), { code: 1, stderr: /"" is not a node id/ })
    await start(2)
    t.match(await add('--data-dir', join(home, 'none')), { code: 1, stderr: /not formatted for node 2/ })
    t.match(await add('--dry-run'), { code: 0, stdout: /^Would add controller 2 .*CONTROLLER:\/\/127/ })
    t.match(await remove('2'), { code: 1, stderr: /Node 2 is not a voter/ })
    t.match(await add(), { code: 0, stdout: /^Added controller 2/ })
    t.match(await add(), { code: 0, stdout: /a voter already/ })
    const { stdout: report } = await odradek('doctor')
    t.match(report, /No findings|Errors: 0/)
    t.notMatch(report, /DUPLICATE_VOTER/, 'a repeated request is no mistake')
    const newDisk = ['--data-dir', join(home, 'new')]
    await runCommand(['storage', 'format', '-t', CLUSTER_ID, '-c', fileOf(2), '-N', ...newDisk])
    t.match(await add(...newDisk), { code: 1, stderr: /another directory id\. First run: .*remove-controller 2/ })

    await start(3, 'controller.quorum.auto.join.enable=true')
    await until(async () => (await voters()) === 3)
    await until(async () => /adds itself again/.test((await remove('3', '--dry-run')).stderr))
    await odradek('acls', 'add', '--allow-principal', 'User:*', '--operation', 'All', '--cluster')
    await odradek('acls', 'add', '--deny-principal', 'User:*', '--operation', 'DescribeConfigs', '--cluster')
    await until(async () => (await remove('3', '--dry-run')).code === 0)
    t.match(await remove('3'), { code: 1, stderr: /adds itself again/ }, 'also if it does not tell of its auto-join')
    await programs[2]!.kill()
    t.match(await remove('2'), { code: 1, stderr: /would have no majority.*3\./ })
    t.match(await remove('3', '--controller-directory-id', CLUSTER_ID), { code: 1, stderr: /has the directory id/ })
    t.match(await remove('3'), { code: 0, stdout: /^Removed controller 3/ })
    t.equal(await voters(), 2)
    for (const program of programs) await program.kill()
  },
)

t.test('add-controller names controller.listener.names if that key is missing or empty', async (t) => {
  const file = join(t.testdir(), 'controller.properties')
  const lines = ['node.id=2', 'process.roles=controller', 'listeners=CONTROLLER://127.0.0.1:1', 'log.dirs=unused']
  for (const extra of ['', 'controller.listener.names=', 'listener.security.protocol.map=CONTROLLER:PLAINTEXT']) {
    writeFileSync(file, [...lines, extra].join('\n'))
    const result = await runCommand(['quorum', 'add-controller', '-c', file, '-b', '127.0.0.1:1'])
    t.match(result, { code: 1, stderr: /controller\.listener\.names/ }, extra)
  }
})
