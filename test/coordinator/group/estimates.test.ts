import t from 'tap'
import { bytesOfRecord } from '../../../src/coordinator/group/memory/estimates.ts'

const partitions = (count: number) => new Map([['topic', [...Array(count).keys()]]])
const text = (length: number) => 'x'.repeat(length)

t.test("whatever a client can enlarge in a group's record enlarges the estimate of its memory", async (t) => {
  const fields: Record<string, (size: number) => object> = {
    'group id': (size) => ({ part: 'group', groupId: text(size) }),
    'member id': (size) => ({ part: 'member', memberId: text(size) }),
    subscription: (size) => ({ part: 'member', value: { subscribedTopicNames: Array(size).fill('t') } }),
    partitions: (size) => ({ part: 'member target', value: partitions(size) }),
    tasks: (size) => ({ type: 'streams', part: 'member target', value: { standby: partitions(size) } }),
    revoked: (size) => ({ part: 'member assignment', value: { revoking: partitions(size) } }),
    expression: (size) => ({ part: 'regex', regex: text(size) }),
    matches: (size) => ({ part: 'regex', regex: '.*', value: { topics: new Set([text(size)]) } }),
    'classic metadata': (size) => ({ type: 'group', value: { members: [{ subscription: Buffer.alloc(size) }] } }),
  }
  for (const [name, of] of Object.entries(fields)) {
    const bytesAt = (size: number) =>
      bytesOfRecord({ type: 'consumer', groupId: 'g', memberId: 'a', value: {}, ...of(size) } as never)
    t.ok(bytesAt(1001) - bytesAt(1) >= 1000, name)
    if (name === 'classic metadata') t.equal(bytesAt(1001) - bytesAt(1), 1000, 'bytes count as they are')
  }
})
