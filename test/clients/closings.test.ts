import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { Clients } from './harness.ts'

/** The three connections of a Java consumer. */
const java = (clients: Clients) => ({
  bootstrap: clients.open('apache-kafka-java METADATA/13'),
  group: clients.open('apache-kafka-java HEARTBEAT/4'),
  fetcher: clients.open('apache-kafka-java FETCH/18'),
})
const KAFKA_GO = 'API_VERSIONS/0 JOIN_GROUP/2 SYNC_GROUP/0 HEARTBEAT/0'

t.test('a killed client has gone, also beside another process with its client id', async (t) => {
  for (const hasTwin of [false, true]) {
    const clients = new Clients()
    if (hasTwin) java(clients)
    const killed = java(clients)
    for (const connection of Object.values(killed)) connection.close()
    java(clients)
    t.ok(killed.group.hasGone())
  }
})

t.test('the connections of both address families are of one client', async (t) => {
  for (const hasTwin of [false, true]) {
    const clients = new Clients()
    if (hasTwin) java(clients)
    const group = clients.open('librdkafka HEARTBEAT/3')
    const fetcher = clients.open('librdkafka FETCH/16', { host: '::1' })
    group.close()
    t.notOk(group.hasGone())
    fetcher.close()
    t.ok(group.hasGone())
  }
})

t.test('a connection that has closed just before a kill does not split the closing', async (t) => {
  for (const isFetcherNew of [false, true]) {
    const clients = new Clients()
    java(clients)
    const group = clients.open('kafka-python HEARTBEAT/4')
    const early = isFetcherNew ? undefined : clients.open('kafka-python FETCH/12')
    clients.open('kafka-python').close()
    const fetcher = early ?? clients.open('kafka-python FETCH/12')
    clients.nowMs += isFetcherNew ? 50 : 245
    group.close()
    clients.nowMs += 10
    fetcher.close()
    t.ok(group.hasGone())
  }
})

t.test(
  'a fetching connection that ends a second later counts, unless it was idle or has been used since',
  async (t) => {
    for (const state of ['cut off', 'idle', 'used']) {
      const clients = new Clients()
      java(clients)
      const { group, fetcher } = java(clients)
      if (state === 'idle') clients.nowMs += 5000
      group.close()
      clients.nowMs += 1000
      if (state === 'used') fetcher.send('FETCH/18')
      fetcher.close()
      t.equal(group.hasGone(), state === 'cut off', state)
    }
  },
)

t.test('a client that closes its idle connections lives while it has the one that fetches', async (t) => {
  const clients = new Clients()
  const { bootstrap, group, fetcher } = java(clients)
  bootstrap.close()
  group.close()
  t.notOk(group.hasGone())
  clients.nowMs += 5000
  fetcher.close()
  t.ok(group.hasGone())
})

t.test(
  'a quiet connection may have been idle, unless one that fetches its partitions has closed with it',
  async (t) => {
    for (const isReading of [false, true]) {
      const clients = new Clients()
      const group = clients.open('apache-kafka-java HEARTBEAT/4')
      const other = clients.open('apache-kafka-java FETCH/18')
      clients.nowMs += 5000
      group.close()
      other.close()
      t.equal(group.hasGone(isReading), isReading)
    }
  },
)

t.test('a connection that has lasted from one heartbeat to the next was not closed for being idle', async (t) => {
  const clients = new Clients()
  const group = clients.open('librdkafka HEARTBEAT/3')
  clients.nowMs += 10_000
  group.send('HEARTBEAT/3')
  clients.nowMs += 20_000
  group.close()
  t.ok(group.hasGone(false))
})

t.test('a consumer that is killed during a rebalance has gone, unless its library is unknown', async (t) => {
  for (const name of ['librdkafka', 'home-made']) {
    const member = new Clients().open(name)
    member.send('HEARTBEAT/3', {}, ErrorCode.REBALANCE_IN_PROGRESS)
    member.close()
    t.equal(member.hasGone(), name === 'librdkafka')
  }
})

t.test('a member without partitions has gone if any other connection has closed with its own', async (t) => {
  const clients = new Clients()
  java(clients)
  const [early, other] = [clients.open('librdkafka METADATA/13'), clients.open('librdkafka METADATA/13')]
  const alone = clients.open('librdkafka HEARTBEAT/3')
  early.close()
  clients.nowMs += 1000
  alone.close()
  t.notOk(alone.hasGone(false))
  other.close()
  t.ok(alone.hasGone(false))
})

t.test('a connection that was opened after the closing is no part of it', async (t) => {
  const clients = new Clients()
  const { group } = java(clients)
  group.close()
  java(clients).fetcher.close()
  t.notOk(group.hasGone())
})

t.test('a connection that is open, or that the broker has closed, proves nothing', async (t) => {
  const { close, hasGone } = new Clients().open('API_VERSIONS/2 METADATA/6')
  t.notOk(hasGone())
  close(false)
  t.notOk(hasGone())
})

t.test('kafkajs has gone with its connection, whatever stays open', async (t) => {
  const clients = new Clients()
  clients.open('API_VERSIONS/2 METADATA/6')
  const member = clients.open('JOIN_GROUP/5')
  member.close()
  t.ok(member.hasGone())
})

t.test('Platformatic lives if it has closed an idle connection, or one whose request has timed out', async (t) => {
  const clients = new Clients()
  const idle = clients.open('platformatic-kafka JOIN_GROUP/9 HEARTBEAT/4')
  clients.nowMs += 5000
  idle.close()
  t.notOk(idle.hasGone(false))

  const timedOut = clients.open('platformatic-kafka HEARTBEAT/4 HEARTBEAT/4')
  const fetcher = clients.open('FETCH/17')
  clients.nowMs += 30_000
  timedOut.close()
  t.notOk(timedOut.hasGone())
  fetcher.close()
  t.ok(timedOut.hasGone())
})

t.test('a Platformatic member that does not fetch has gone, also beside a process with its client id', async (t) => {
  const clients = new Clients()
  clients.open('platformatic-kafka FETCH/17')
  const standby = clients.open('platformatic-kafka JOIN_GROUP/9 HEARTBEAT/4 HEARTBEAT/4')
  clients.nowMs += 5000
  standby.close()
  t.ok(standby.hasGone(false))
})

t.test('a silent Platformatic member has gone if its client has named only version 1', async (t) => {
  // A number is a version of Platformatic. Anything else is the first request of another connection.
  const hasGoneAmong = (...peers: string[]) => {
    const clients = new Clients()
    for (const peer of peers) {
      if (/^\d/.test(peer)) clients.open('METADATA/12').send('platformatic-kafka', { clientSoftwareVersion: peer })
      else clients.open(peer)
    }
    const member = clients.open('JOIN_GROUP/9 SYNC_GROUP/5')
    clients.nowMs += 9000
    member.close()
    return member.hasGone()
  }
  t.ok(hasGoneAmong('1.35.0', '1.35.0'))
  t.notOk(hasGoneAmong('2.15.0'))
  t.notOk(hasGoneAmong('10.0.0'))
  t.notOk(hasGoneAmong('2.15.0', '1.35.0'))
  t.notOk(hasGoneAmong('1.35.0', '2.15.0'))
  t.notOk(hasGoneAmong('1.35.0', 'API_VERSIONS/1'), 'version 2 before a login')
  for (const other of ['librdkafka', 'API_VERSIONS/2']) {
    t.ok(hasGoneAmong(other, '1.35.0', other), `beside ${other}`)
    t.notOk(hasGoneAmong(other, '2.15.0', other), `beside ${other}`)
  }
})

t.test('kafka-go has gone unless it has a reason to begin a new generation', async (t) => {
  const hasGoneAfter = (act: (member: ReturnType<Clients['open']>, clients: Clients) => unknown) => {
    const clients = new Clients()
    clients.open(KAFKA_GO)
    const member = clients.open(KAFKA_GO)
    act(member, clients)
    member.close()
    return member.hasGone()
  }
  t.ok(hasGoneAfter((_, clients) => Object.assign(clients, { nowMs: 3000 })))
  t.notOk(hasGoneAfter(({ send }) => send('HEARTBEAT/0', {}, ErrorCode.REBALANCE_IN_PROGRESS)))
  t.notOk(
    hasGoneAfter(({ send }) => send('HEARTBEAT/0', {}, ErrorCode.REBALANCE_IN_PROGRESS) && send('OFFSET_COMMIT/2')),
  )
  t.notOk(hasGoneAfter(({ send }) => send('METADATA/6')))
  t.notOk(
    hasGoneAfter((_, clients) => Object.assign(clients, { nowMs: 5000 })),
    'its answer was late',
  )
  t.notOk(
    hasGoneAfter(({ send }, clients) => Object.assign(clients, { nowMs: 5000 }) && send('HEARTBEAT/0')),
    'the broker stood still',
  )
})
