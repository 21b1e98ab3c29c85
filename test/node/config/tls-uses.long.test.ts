import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { type Logger, silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Connector } from '../../../src/net/connector.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { clientSecurity } from '../../../src/node/connectors.ts'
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

t.test('a starting broker reaches the quorum with its static or its dynamic stores, whichever fit', async (t) => {
  const dir = t.testdir()
  const [old, next] = [testCa(dir, 'old'), testCa(dir, 'next')]
  const port = await freePortRow(1)
  const system = createSystem()
  const create = (id: 1 | 2, ca: typeof old, logger = silentLogger) => {
    const flags = {
      listeners: id === 1 ? `CONTROLLER://127.0.0.1:${port}` : 'PLAINTEXT://127.0.0.1:0',
      'node.id': `${id}`,
      'process.roles': id === 1 ? 'controller' : 'broker',
      'controller.quorum.voters': `1@127.0.0.1:${port}`,
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map': 'CONTROLLER:SSL,PLAINTEXT:PLAINTEXT',
      'ssl.keystore.location': ca.keyStore(`${id}.pem`),
      'ssl.truststore.location': ca.trustStore,
    }
    return new Node(system, setUp({ flags, dataDir: `${dir}/${id}` }), logger, (error) => t.error(error))
  }
  const started = (node: Node) => node.start().then(() => node)
  const key = 'listener.name.controller.ssl.truststore.location'
  const setTrustStore = async (ca: typeof old, value: string | undefined) => {
    const security = await clientSecurity(system, {
      'security.protocol': 'SSL',
      'ssl.truststore.location': ca.trustStore,
    })
    const peer = await new Connector(system, security).connect({ host: '127.0.0.1', port }, { clientId: 'test' })
    const configs = value === undefined ? [] : [{ name: key, value }]
    const resources = [{ resourceType: 4, resourceName: '2', configs }]
    const answer = await peer.send(API_KEY.ALTER_CONFIGS, { resources, validateOnly: false })
    t.match(answer, { responses: [{ errorCode: 0 }] })
    peer.close()
  }
  let controller = await started(create(1, old))
  let broker = await started(create(2, old))
  await setTrustStore(old, old.trustStore)
  await until(() => broker.components!.live.ownTexts.has(key))
  for (const node of [broker, controller]) await node.stop()

  // Only the dynamic store fits, and the controller comes after the broker has turned to the static one.
  const lines: string[] = []
  const logger: Logger = { ...silentLogger, info: (text) => lines.push(text), child: () => logger }
  const starting = started(create(2, next, logger))
  await until(() => lines.some((text) => text.includes('tries its static TLS settings')))
  controller = await started(create(1, old))
  broker = await starting
  for (const node of [broker, controller]) await node.stop()

  // Only the static store fits, and the broker's disk lacks the deletion of the dynamic one.
  controller = await started(create(1, next))
  await setTrustStore(next, undefined)
  broker = await started(create(2, next))
  t.equal(broker.components!.live.ownTexts.size, 0)
  for (const node of [broker, controller]) await node.stop()
})
