import t from 'tap'
import { parseBootstrapServers, parseStaticVoters } from '../../src/quorum/addresses.ts'
import { ownEndpoints } from '../../src/quorum/own-endpoints.ts'

type Case = { voters?: string[]; servers?: string[]; logged?: string[]; isGuessed?: boolean }

function advertised({ voters = [], servers = [], logged = [], isGuessed = true }: Case): string {
  const listeners = ['FIRST', 'SECOND'].map((name, i) => ({ name, host: 'machine', port: 9093 + i, isGuessed }))
  const addresses = {
    listenerName: 'FIRST',
    staticVoters: parseStaticVoters(voters, 'FIRST'),
    bootstrapServers: parseBootstrapServers(servers),
  }
  const endpoints = ownEndpoints(1, listeners, addresses, parseStaticVoters(logged, 'FIRST'))
  return endpoints.map(({ host, port }) => `${host}:${port}`).join()
}

t.test('a controller advertises the name under which the configuration lists it', async (t) => {
  t.equal(advertised({ voters: ['1@a:19093', '2@b:19093'] }), 'a:19093,a:9094')
  t.equal(advertised({ voters: ['1@localhost:9093', '2@localhost:9193'] }), 'localhost:9093,localhost:9094')
  t.equal(advertised({ servers: ['a:9093', 'b:9093'], logged: ['1@a:8000'] }), 'a:9093,a:9094')
})

t.test('a controller keeps its address where the listed one could be wrong', async (t) => {
  const kept = 'machine:9093,machine:9094'
  t.equal(advertised({ voters: ['1@a:9093'], isGuessed: false }), kept, 'it is advertised')
  t.equal(advertised({ voters: ['1@localhost:9093'] }), kept, 'its brokers may run elsewhere')
  t.equal(advertised({ voters: ['1@localhost:9093', '2@b:9093'] }), kept, 'another voter runs elsewhere')
  t.equal(advertised({ servers: ['service:9093'], logged: ['1@former:9093'] }), kept, 'its container is new')
})
