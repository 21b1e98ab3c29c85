import t from 'tap'
import { type ChangeRequest, changePartition } from '../../src/controller/partition-change.ts'
import { DIRECTORY } from '../../src/metadata/directory-id.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'

const TOPIC_ID = 'TTTTTTTTTTTTTTTTTTTTTQ'

const partitionOf = (change: Partial<PartitionImage> = {}): PartitionImage => ({
  index: 0,
  replicas: [1, 2, 3],
  directories: [DIRECTORY.UNASSIGNED, DIRECTORY.UNASSIGNED, DIRECTORY.UNASSIGNED],
  isr: [1, 2, 3],
  elr: [],
  lastKnownElr: [],
  adding: [],
  removing: [],
  leader: 1,
  leaderEpoch: 5,
  partitionEpoch: 9,
  leaderRecoveryState: 0,
  ...change,
})

/** Returns the fields that the PartitionChangeRecord changes, or undefined if no record is written. */
function change(partition: Partial<PartitionImage>, live: number[], request: Partial<ChangeRequest> = {}) {
  const record = changePartition({
    topicId: TOPIC_ID,
    partition: partitionOf(partition),
    level: 30,
    elrEnabled: true,
    minIsr: 2,
    isAcceptable: (id) => live.includes(id),
    ...request,
  })
  if (record === undefined) return undefined
  const { partitionId, topicId, ...value } = record.value as unknown as Record<string, unknown>
  t.strictSame([partitionId, topicId], [0, TOPIC_ID])
  const unchanged = { leader: -2, leaderRecoveryState: -1 } as Record<string, unknown>
  return Object.fromEntries(Object.entries(value).filter(([key, said]) => said !== null && said !== unchanged[key]))
}

t.test('no metadata record is written if nothing about the partition changes', async (t) => {
  t.equal(change({}, [1, 2, 3]), undefined)
})

t.test(
  'a partition keeps a leader that is live and in the ISR, and otherwise gets the first live in-sync replica as its leader',
  async (t) => {
    t.strictSame(change({}, [1, 2], { isr: [1, 2] }), { isr: [1, 2] }, 'same leader epoch')
    t.strictSame(change({}, [2, 3], { isr: [2, 3] }), { isr: [2, 3], leader: 2 })
    t.strictSame(change({ leader: 3 }, [1, 2, 3], { election: 'PREFERRED' }), { leader: 1 })
    t.equal(change({ leader: 3 }, [2, 3], { election: 'PREFERRED' }), undefined)
  },
)

t.test('a replica that leaves the ISR joins the ELR if the ISR is then smaller than min.insync.replicas', async (t) => {
  t.strictSame(change({ isr: [1, 2] }, [1], { isr: [1] }), { isr: [1], eligibleLeaderReplicas: [2] })
  t.strictSame(change({ isr: [1], elr: [2] }, [1, 3], { isr: [1, 3] }), { isr: [1, 3], eligibleLeaderReplicas: [] })
})

t.test('when the last replica leaves the ISR, the former leader is stored as the last known leader', async (t) => {
  t.strictSame(change({ isr: [1], elr: [2] }, [], { isr: [] }), {
    isr: [],
    leader: -1,
    eligibleLeaderReplicas: [2, 1],
    lastKnownElr: [1],
  })
})

t.test('electing a leader from the ELR removes only the new leader from the ELR', async (t) => {
  const unled = { isr: [], elr: [2, 1], lastKnownElr: [1], leader: -1 }
  t.strictSame(change(unled, [2]), { isr: [2], leader: 2, eligibleLeaderReplicas: [1], lastKnownElr: [] })
  t.equal(change(unled, [3]), undefined, 'not in the ELR')
})

t.test(
  'if ISR and ELR are empty, the last known leader is elected at once only if it is the only replica',
  async (t) => {
    const lost = { isr: [], elr: [], lastKnownElr: [1], leader: -1 }
    t.has(change({ ...lost, replicas: [1] }, [1]), {
      isr: [1],
      leader: 1,
      leaderRecoveryState: 1,
      lastKnownElr: [],
    })
    t.equal(change(lost, [1]), undefined)
    t.equal(change(lost, [2, 3]), undefined)
    t.equal(change({ ...lost, lastKnownElr: [] }, [1, 2, 3]), undefined)
  },
)

t.test('an unclean election clears the ELR and sets the leader recovery state to RECOVERING', async (t) => {
  const lost = { isr: [], elr: [1], lastKnownElr: [1], leader: -1 }
  t.strictSame(change(lost, [3], { election: 'UNCLEAN' }), {
    isr: [3],
    leader: 3,
    leaderRecoveryState: 1,
    eligibleLeaderReplicas: [],
    lastKnownElr: [],
  })
  t.match(change(lost, [1, 3], { election: 'UNCLEAN' }), { leader: 1, leaderRecoveryState: undefined })
})

t.test('a replica that stopped uncleanly does not join the ELR', async (t) => {
  t.strictSame(change({ isr: [1], elr: [2] }, [], { isr: [], uncleanlyStopped: [1] }), {
    isr: [],
    leader: -1,
    lastKnownElr: [1],
  })
})

t.test('with ELR disabled, the ISR keeps its last member', async (t) => {
  const request = { elrEnabled: false }
  t.strictSame(change({ isr: [1] }, [], { ...request, isr: [] }), { leader: -1 })
  t.strictSame(change({ isr: [1], leader: -1 }, [1], request), { leader: 1 })
  t.equal(change({ isr: [1], leader: -1 }, [2, 3], request), undefined)
  const stale = { elr: [2], lastKnownElr: [1] }
  t.strictSame(change({ isr: [1, 3], ...stale }, [1], { ...request, isr: [1] }), {
    isr: [1],
    eligibleLeaderReplicas: [],
    lastKnownElr: [],
  })
})

t.test('shrinking the ISR increments the leader epoch only if metadata.version is older than level 12', async (t) => {
  t.strictSame(change({}, [1, 2], { isr: [1, 2], level: 12 }), { isr: [1, 2] })
  t.strictSame(change({}, [1, 2], { isr: [1, 2], level: 11 }), { isr: [1, 2], leader: 1 })
  t.strictSame(
    change({ isr: [1, 2] }, [1, 2, 3], { isr: [1, 2, 3], level: 11 }),
    { isr: [1, 2, 3] },
    'a larger ISR needs none',
  )
  t.strictSame(change({ isr: [1] }, [], { isr: [], level: 11, elrEnabled: false }), { leader: -1 })
})

t.test('below metadata.version 17 a partition change record has no log directories', async (t) => {
  const more = { replicas: [1, 2, 3, 4], adding: [4], directoryFor: () => 'DDDDDDDDDDDDDDDDDDDDDQ' }
  t.strictSame(change({}, [1, 2, 3], { ...more, level: 16 }), { replicas: [1, 2, 3, 4], addingReplicas: [4] })
  t.match(change({}, [1, 2, 3], { ...more, level: 17 }), {
    directories: [DIRECTORY.UNASSIGNED, DIRECTORY.UNASSIGNED, DIRECTORY.UNASSIGNED, 'DDDDDDDDDDDDDDDDDDDDDQ'],
  })
})

t.test('a last known leader that is no longer a replica is not elected', async (t) => {
  t.equal(change({ isr: [], elr: [], lastKnownElr: [4], leader: -1 }, [4]), undefined)
})

t.test('the current leader precedes the replicas that may have more, until those are in sync', async (t) => {
  const election = { election: 'UNCLEAN', favored: [1], mayHaveMore: [3] } as const
  t.strictSame(change({ isr: [], leader: -1, lastKnownElr: [3] }, [1, 2], election)?.lastKnownElr, [1, 3])
  const led = { isr: [1, 2], lastKnownElr: [1, 3] }
  t.equal(change(led, [1, 2]), undefined)
  t.strictSame(change(led, [2], { isr: [2] })?.lastKnownElr, [2, 3])
  t.strictSame(change(led, [1, 2, 3], { isr: [1, 2, 3] })?.lastKnownElr, [])
})

t.test('without ELR, the last member stays in the ISR when it goes offline, whichever replica it is', async (t) => {
  for (const leader of [1, 2, 3])
    t.strictSame(change({ isr: [leader], leader }, [], { isr: [], elrEnabled: false }), { leader: -1 })
})

t.test('a partition that is RECOVERING with followers in its ISR has recovered at its next change', async (t) => {
  t.strictSame(change({ leaderRecoveryState: 1 }, [2, 3], { isr: [2, 3] }), {
    isr: [2, 3],
    leader: 2,
    leaderRecoveryState: 0,
  })
})
