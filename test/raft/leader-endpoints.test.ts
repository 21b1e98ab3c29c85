import t from 'tap'
import { QuorumState } from '../../src/raft/quorum-state.ts'

const at = (host: string) => [{ name: 'CONTROLLER', host, port: 9093 }]
const chosen = (listed: string, received: string) =>
  QuorumState.prototype.endpointsOf.call({ voters: [{ id: 1, endpoints: at(listed) }] }, 1, at(received))[0]!.host

t.equal(chosen('kafka1', 'localhost'), 'kafka1', 'a leader that calls itself localhost is reached at its listed name')
t.equal(chosen('kafka1', 'renamed'), 'renamed', 'any other address of a leader replaces the listed one')
t.equal(chosen('localhost', '127.0.0.2'), '127.0.0.2')
