import t from 'tap'
import { Clients } from './harness.ts'

t.test('a connection shows its library by a name, or by the versions of its requests', async (t) => {
  for (const [requests, library] of [
    ['apache-kafka-java', 'Java'],
    ['librdkafka METADATA/4 FETCH/11', 'librdkafka'],
    ['confluent-kafka-python', 'librdkafka'],
    ['kgo', 'franz-go'],
    ['sarama FETCH/11', 'Sarama'],
    ['kafka-python', 'kafka-python'],
    ['platformatic-kafka', 'Platformatic'],
    ['API_VERSIONS/1 JOIN_GROUP/9 SYNC_GROUP/5 HEARTBEAT/4', 'Platformatic'],
    ['API_VERSIONS/2 METADATA/6 JOIN_GROUP/5 SYNC_GROUP/3 HEARTBEAT/3', 'kafkajs'],
    ['API_VERSIONS/2 METADATA/5 JOIN_GROUP/2 SYNC_GROUP/1 FETCH/7 HEARTBEAT/1', 'kafkajs'],
    ['API_VERSIONS/2 METADATA/5 JOIN_GROUP/4 SYNC_GROUP/1 FETCH/11 HEARTBEAT/1', 'kafkajs'],
    ['API_VERSIONS/0 JOIN_GROUP/5 SYNC_GROUP/3 HEARTBEAT/1', 'aiokafka'],
    ['API_VERSIONS/0 METADATA/5 FETCH/11', 'aiokafka'],
    ['API_VERSIONS/0 JOIN_GROUP/2 METADATA/6 SYNC_GROUP/0 HEARTBEAT/0', 'kafka-go'],
    ['LIST_OFFSETS/1 API_VERSIONS/0 METADATA/6 FETCH/10', 'kafka-go'],
    ['API_VERSIONS/0 METADATA/8', 'kafka-go'],
  ])
    t.equal(new Clients().open(requests!).library, library, requests!)
})

t.test('a doubtful connection has no library, whatever its client id', async (t) => {
  for (const requests of [
    'home-made METADATA/6',
    'API_VERSIONS/0',
    'API_VERSIONS/1',
    'API_VERSIONS/1 METADATA/6',
    'API_VERSIONS/2',
    'API_VERSIONS/2 METADATA/7',
    'API_VERSIONS/0 JOIN_GROUP/5 HEARTBEAT/3',
    'METADATA/6 JOIN_GROUP/5',
    'API_VERSIONS/0 METADATA/1',
    'JOIN_GROUP/9',
    'FETCH/11',
    'API_VERSIONS/0 FETCH/11',
  ])
    t.equal(new Clients().open(requests, { clientId: 'kafkajs' }).library, undefined, requests)
})

t.test('a connection without ApiVersions has the library of its client, if its versions fit', async (t) => {
  const clients = new Clients()
  const kafkajs = clients.open('API_VERSIONS/2 METADATA/6')
  clients.open('platformatic-kafka')
  const fetcher = clients.open('FETCH/11')
  t.equal(fetcher.library, 'kafkajs')
  t.equal(clients.open('JOIN_GROUP/9').library, 'Platformatic')
  t.equal(clients.open('FETCH/4').library, undefined)
  clients.open('kgo')
  t.equal(clients.open('JOIN_GROUP/9').library, undefined, 'two libraries fit')
  t.equal(clients.open('FETCH/11', { clientId: 'other' }).library, undefined)
  t.equal(clients.open('FETCH/11', { host: '10.0.0.2' }).library, undefined)
  kafkajs.close()
  t.equal(fetcher.send('FETCH/11'), 'kafkajs')
  fetcher.close()
  t.equal(clients.open('FETCH/11').library, undefined)
})

t.test("kafka-go's single Fetch does not pass for that of aiokafka, even with the same client id", async (t) => {
  const clients = new Clients()
  clients.open('API_VERSIONS/0 METADATA/5')
  t.equal(clients.open('API_VERSIONS/0').send('FETCH/11', { sessionId: 0 }), 'aiokafka')
  t.equal(clients.open('API_VERSIONS/0').send('FETCH/11', { sessionId: -1 }), undefined)
})

t.test('kafkajs is known by its Fetch when it reconnects without ApiVersions', async (t) => {
  const fetchOf = (partition: object) => ({ replicaId: -1, sessionEpoch: -1, topics: [{ partitions: [partition] }] })
  const clients = new Clients()
  const { send } = clients.open('LIST_OFFSETS/3')
  t.equal(send('FETCH/11', fetchOf({ currentLeaderEpoch: -1, logStartOffset: 0 })), undefined)
  t.equal(send('FETCH/11', fetchOf({ currentLeaderEpoch: 0, logStartOffset: -1 })), undefined)
  t.equal(send('FETCH/11', fetchOf({ currentLeaderEpoch: -1, logStartOffset: -1 })), 'kafkajs')
  t.equal(clients.open('HEARTBEAT/3').library, 'kafkajs')
})

t.test('kafkajs is known by its assignor on a node that has not seen its first connection', async (t) => {
  const { send } = new Clients().open('FIND_COORDINATOR/2')
  t.equal(send('JOIN_GROUP/5 SYNC_GROUP/3', { protocols: [{ name: 'RoundRobinAssigner' }] }), 'kafkajs')
})

t.test('Java 2.3 does not pass for kafkajs, even with the same client id', async (t) => {
  const clients = new Clients()
  clients.open('API_VERSIONS/2 METADATA/6')
  for (const requests of ['METADATA/8', 'JOIN_GROUP/5 SYNC_GROUP/3 HEARTBEAT/3', 'LIST_OFFSETS/5 FETCH/11'])
    t.equal(clients.open(`API_VERSIONS/2 ${requests}`).library, undefined, requests)
})

t.test(
  'kafka-python 2 is known by the bootstrap connection that it has just closed, or by its default id',
  async (t) => {
    for (const [version, bootstrap, group] of [
      ['2.0.2', 'API_VERSIONS/0 METADATA/0 METADATA/1', 'JOIN_GROUP/2 SYNC_GROUP/1 HEARTBEAT/1'],
      ['2.2.15', 'kafka-python METADATA/7', 'JOIN_GROUP/4 SYNC_GROUP/2 HEARTBEAT/2'],
      ['2.3.0', 'kafka-python METADATA/8', 'JOIN_GROUP/5 SYNC_GROUP/3 HEARTBEAT/3'],
    ] as const) {
      const clients = new Clients()
      clients.open(bootstrap).close()
      const member = clients.open(group)
      t.equal(member.library, 'kafka-python', version)
      t.equal(clients.open('API_VERSIONS/0 FETCH/10').library, undefined, 'kafka-go with the same id')
      member.close()
      clients.nowMs += 60_000
      t.equal(clients.open(group).library, undefined)
      t.equal(clients.open(group, { clientId: `kafka-python-${version}` }).library, 'kafka-python')
    }
  },
)
