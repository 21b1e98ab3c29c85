// The seeds of `--known`, which CI runs. Most changes alter the course of a seed, but not its traits. So several seeds
// have the traits that each event of `reaches` needs, and a run fails if none of them counts it.

interface Known {
  /** The seeds, by the reason for which they are kept. */
  readonly seeds: Readonly<Record<string, readonly number[]>>
  readonly reaches: readonly string[]
}

const FOR_EVENTS = 'their traits lead to the events'

export const KNOWN = {
  plain: {
    seeds: {
      [FOR_EVENTS]: [1, 8, 17, 20, 21, 22, 26, 28, 32, 36, 46, 50, 70, 71, 88, 107, 156, 157, 176, 247],
      'a failover lost the rebalance of a downgrade': [18],
      'a power failure undid a cut that a kill had left unsynced': [15410227],
      'a streams member missed the loss of a task that it had yet to start': [16210017],
      "a follower in development reported a gap before its leader's log start as a loss": [16210424],
      "a group's committed epoch was behind its log": [9087],
      'a follower of a compacted log ignored its leader epochs': [9840080],
      'a follower reported a loss, since its leader had never seen a compacted epoch': [15663130],
      'records that another program had deleted before its crash were reported as lost': [15673012],
      'a former leader called a batch out of order, and the producer stored it twice': [15673054],
    },
    reaches: [
      'rebalances of a classic group during a failover',
      'writes beside a topic that is created again',
      'truncations that are given up',
      'runs with many quiet partitions',
      'starts after another program',
      'failed writes',
      'compactions that let tombstones expire',
      'misdirected names',
      'deaths of a codec thread',
      'checks on a codec thread beside an abort',
      'checks on a codec thread beside a change of leader',
      'moves that end while a replica is down',
      'dynamic values: one node',
      'unclean elections that are withheld',
      'looks at a stable group with both protocols',
      'retries of a batch that a producer snapshot lacks',
      'librdkafka: batches in flight behind a refused one',
    ],
  },
  diskDamage: {
    seeds: {
      [FOR_EVENTS]: [1, 2, 3, 4, 5, 6, 14, 21, 52, 58, 86, 102],
      'a reader passed lost records': [9820006, 9820010, 9820024, 9820037],
      'replicas ended a transaction differently, whose marker was lost': [9830238],
      'a failed metadata log caused an unhandled rejection': [9910227],
      'a search by time returned the offset of a damaged header': [9920049],
      'a truncation just behind damage hid that damage': [9930015, 9930060],
      'a node did not start without its unsynced first segment': [9980062],
      'a repair brought a deleted key back': [9980458, 10030487, 15603580],
      'a consumer missed a tombstone after a change of leader': [15606244],
      'two replicas that doubted the same gap waited for each other': [15603525],
      'a scan changed the leader epoch of an intact batch': [15603269],
      'a raised base offset behind damage won an election': [15603885, 15641781],
      'a follower kept a compacted batch of another history': [9990269],
      'a truncated batch passed as intact': [10000413, 15601658],
      'the retry of the batch before an accepted loss was refused': [15601451],
      'the faults went beyond what any node can decide': [15601280, 15601862, 15603160, 15650852],
      'a bad disk changed the cached pages between their check and their sendfile': [15670197],
      'a hand-over reported damage on a healthy log': [10020266],
      'a search by time found nothing during a change of leader': [10040417],
      'a checker blamed a node for an injected fault': [
        9830112, 9910048, 9910491, 9940090, 9940203, 9940234, 9940571, 9950184, 10041293, 15641481,
      ],
    },
    reaches: [
      'restores that use a leader epoch again',
      'runs with a lagging cleaner',
      'runs whose cleaners wait for no replica',
      'outdated: segment-gap-checkpoint',
      'outdated: leader-epoch-checkpoint',
    ],
  },
  diskCrashes: {
    seeds: { [FOR_EVENTS]: [24, 27, 29, 42, 61, 83, 145] },
    reaches: ['power failures at disk operations', 'crashes at the cut of a segment'],
  },
} satisfies Record<string, Known>
