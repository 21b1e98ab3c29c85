import t from 'tap'
import { defaultsOf } from '../../src/base/config.ts'
import { netConfig, parseOverrides } from '../../src/net/config.ts'
import { connectionLimits } from '../../src/net/connection-limits.ts'
import { formatHostPort, parseListeners } from '../../src/net/listener.ts'

const map = defaultsOf(netConfig)['listener.security.protocol.map']
const parse = (listeners: string[], advertised: string[] | null = null, protocols = map) =>
  parseListeners({
    listeners,
    'advertised.listeners': advertised,
    'listener.security.protocol.map': protocols,
  })

t.test(
  'a listener is parsed from NAME://host:port; the host may be empty or IPv6 in brackets, and the port may be 0',
  async (t) => {
    const { listeners, errors } = parse(
      ['PLAINTEXT://:9092', 'inside://[::1]:0', 'OUTSIDE://0.0.0.0:19092'],
      ['OUTSIDE://broker.example.com:443', 'INSIDE://[fe80::1]:0'],
      'PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT, outside : ssl',
    )
    t.same(errors, [])
    t.same(listeners, [
      { name: 'PLAINTEXT', securityProtocol: 'PLAINTEXT', host: '', port: 9092 },
      { name: 'INSIDE', securityProtocol: 'PLAINTEXT', host: '::1', port: 0, advertised: { host: 'fe80::1', port: 0 } },
      {
        name: 'OUTSIDE',
        securityProtocol: 'SSL',
        host: '0.0.0.0',
        port: 19092,
        advertised: { host: 'broker.example.com', port: 443 },
      },
    ])
  },
)

t.test(
  'listeners need unique names and ports, but port 0 may repeat, and an IPv4 and an IPv6 listener may share a port',
  async (t) => {
    const protocols = 'A:PLAINTEXT,B:PLAINTEXT'
    t.match(parse(['A://h:1', 'A://h:2'], null, protocols).errors, ['listeners: the name A appears twice'])
    t.match(parse(['A://h:1', 'B://k:1'], null, protocols).errors, ['listeners: A and B have the same port 1'])
    t.same(parse(['A://127.0.0.1:1', 'B://[::1]:1'], null, protocols).errors, [])
    t.same(parse(['A://h:0', 'B://h:0'], null, protocols).errors, [])
  },
)

t.test(
  'each advertised listener must name an existing listener and have an address that clients can connect to',
  async (t) => {
    t.match(parse(['PLAINTEXT://:9092'], ['OTHER://h:1']).errors, [
      /there is no listener OTHER; listeners has PLAINTEXT/,
    ])
    t.match(parse(['PLAINTEXT://:9092'], ['PLAINTEXT://0.0.0.0:1']).errors, [
      /clients of PLAINTEXT cannot connect to 0.0.0.0/,
    ])
    t.same(parse(['PLAINTEXT://:9092'], ['PLAINTEXT://:1']).errors, [])
  },
)

t.test('the error for an invalid listener gives an example of a valid listener', async (t) => {
  for (const text of ['localhost:9092', 'PLAINTEXT://localhost', 'PLAINTEXT://h:65536', 'PLAINTEXT://h:-1', '://h:1']) {
    t.match(parse([text]).errors, [/is not NAME:\/\/host:port, such as PLAINTEXT:\/\/localhost:9092/], text)
  }
  t.match(parse(['EXTERNAL://h:1']).errors, [/add EXTERNAL:PLAINTEXT to listener.security.protocol.map/])
  t.match(parse(['PLAINTEXT://h:1'], null, 'PLAINTEXT:CLEAR').errors[0], /is not NAME:PROTOCOL/)
})

t.test('a controller listener needs no entry in listener.security.protocol.map', async (t) => {
  const { listeners, errors } = parseListeners(
    { listeners: ['CONTROLLER://localhost:9093'], 'listener.security.protocol.map': map },
    ['CONTROLLER'],
  )
  t.same(errors, [])
  t.equal(listeners[0]?.securityProtocol, 'PLAINTEXT')
})

t.test('max.connections.per.ip.overrides can contain IPv6 addresses', async (t) => {
  t.same(
    [...(parseOverrides('127.0.0.1:10, ::1:5,host:0') ?? [])],
    [
      ['127.0.0.1', 10],
      ['::1', 5],
      ['host', 0],
    ],
  )
  t.equal(parseOverrides('127.0.0.1'), undefined)
  t.equal(parseOverrides('')?.size, 0)
})

t.test('IPv6 addresses are printed in brackets', async (t) => {
  t.equal(formatHostPort({ host: '::1', port: 1 }), '[::1]:1')
  t.equal(formatHostPort({ host: 'h', port: 1 }), 'h:1')
})

t.test('an override matches its IPv6 address in any spelling', async (t) => {
  const { ofAddress } = connectionLimits({
    ...defaultsOf(netConfig),
    'max.connections.per.ip': 1,
    'max.connections.per.ip.overrides': '0:0:0:0:0:0:0:1:5,FE80::0A:6,::ffff:10.0.0.1:7',
  })
  t.same(['::1', 'fe80::a', '10.0.0.1', '::2'].map(ofAddress), [5, 6, 7, 1])
})
