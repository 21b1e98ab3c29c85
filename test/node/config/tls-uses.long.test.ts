import t from 'tap'
import { type Logger, silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { Node } from '../../../src/node/node.ts'
import { freePortRow } from '../../ports.ts'
import { testCa, unusualCertificate } from '../../security/tls/certificates.ts'
import { until } from '../../until.ts'

t.test('a sole broker loads a certificate without clientAuth, and warns when a second broker registers', async (t) => {
  const dir = t.testdir()
  const ca = testCa(dir)
  const serverOnly = unusualCertificate('node', { issuer: { ...ca, name: 'ca' }, extensions: ['serverAuth'] })
  const port = await freePortRow(1)
  const warnings: string[] = []
  const start = async (id: number, roles: string, listeners: string) => {
    const logger: Logger = { ...silentLogger, warn: (text) => id === 2 && warnings.push(text), child: () => logger }
    const flags = {
      listeners,
      'node.id': `${id}`,
      'process.roles': roles,
      'controller.quorum.voters': `1@127.0.0.1:${port}`,
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map': 'CONTROLLER:PLAINTEXT,SSL:SSL',
      'inter.broker.listener.name': 'SSL',
      'ssl.keystore.location': ca.keyStore(`${id}.pem`, { hosts: [] }),
      'ssl.truststore.location': ca.trustStore,
      'ssl.client.auth': 'required',
    }
    const node = new Node(createSystem(), setUp({ flags, dataDir: `${dir}/${id}` }), logger, (error) => t.error(error))
    await node.start()
    return node
  }
  const controller = await start(1, 'controller', `CONTROLLER://127.0.0.1:${port}`)
  const sole = await start(2, 'broker', 'SSL://127.0.0.1:0')
  const own = sole.security.tls!
  ca.write('2.pem', serverOnly.key + serverOnly.cert)
  await until(
    () => own.mismatches.length > 0 || own.listener('SSL')!.server.context().chain!.includes(serverOnly.cert.trim()),
  )
  const refusals = () => warnings.filter((text) => text.includes('nodes would refuse each other'))
  t.same([own.mismatches, refusals()], [[], []])
  const second = await start(3, 'broker', 'SSL://127.0.0.1:0')
  await until(() => refusals().length > 0)
  t.match([own.mismatches, refusals()], [[{ summary: /lacks clientAuth/ }], [/^listener SSL/]])
  for (const node of [second, sole, controller]) await node.stop()
})
