// Divides the memory of a process (ADR 37). Every start reads this file, so it imports nothing.

const MIB = 1024 * 1024

/** Node and the code of a broker, without the pages of the executable, which the kernel can drop and read again. */
export const PROGRAM_BYTES: number = 42 * MIB
/** What each of these adds to the program while it is turned on: its code, its thread and its work. */
export const FEATURE_BYTES = { console: 30 * MIB, registry: 10 * MIB, metrics: 8 * MIB } as const
/**
 * The features lend a part of that. Console and metrics then give way if the memory runs short. Replicas get less than
 * stored state, because pages and scrapes grow with them.
 */
const LENT_PART = { inAll: 1 / 2, toReplicas: 1 / 4 }
/** What the kernel keeps for the files of a replica. A cgroup counts it, and the process does not. */
export const REPLICA_KERNEL_BYTES: number = 6 * 1024
/** A replica that is written and read, with its metadata. `npm run soak -- small full` measures it. */
export const REPLICA_BYTES: number = 19 * 1024 + REPLICA_KERNEL_BYTES
/** The part of that on the heap. */
const REPLICA_HEAP_BYTES = 16 * 1024
/** A busy codec thread. Like other buffers, it may take twice that with its garbage (`npm run soak -- threads memory`). */
export const CODEC_THREAD_BYTES: number = 48 * MIB
/** A broker accepts this many replicas in any memory. */
export const FEW_REPLICAS = 500
/** The budgets on the heap always divide at least this much. */
export const LEAST_HEAP_BYTES: number = 8 * MIB
/** The part of the spare memory that goes to the budgets outside the heap, until they have their full size. */
const OUTSIDE_SHARE = 2 / 5
/** The memory for one byte of stored state, with the garbage that V8 allows beside it. */
export const STORED_COST: number = 4 / 3

interface Row {
  readonly what: string
  /** Whether each node has such a budget, or the nodes of a process have one together. */
  readonly per: 'node' | 'process'
  /** Borrows nothing, because its holders could not give it back. */
  readonly keepsToShare?: true
}

/** Grows from `least` to `full` MiB, in step with the other rows of its kind. */
export interface OutsideRow extends Row {
  readonly place: 'outside'
  readonly least: number
  readonly full: number
  /** May borrow up to its full size in any memory. */
  readonly borrowsToFull?: true
  /** Has no share, and may take a part of what neither stored state nor the shares of the other buffers need. */
  readonly onlyBorrows?: true
  /** Exists only with tiered storage. Each node needs its whole `least`. */
  readonly isTiered?: true
}

/** Has a share of the heap, up to `full` MiB. */
export interface HeapRow extends Row {
  readonly place: 'heap'
  readonly share: number
  readonly full?: number
  /** The stored schemas are subtracted from the heap before the share is taken. */
  readonly yieldsToSchemas?: true
}

/** Has a rule of its own in `shareOf`. */
interface OtherRow extends Row {
  readonly place: 'both' | 'page cache'
}

export type BudgetRow = OutsideRow | HeapRow | OtherRow

const outside = (least: number, full: number, what: string, rest?: Partial<OutsideRow>): OutsideRow => ({
  place: 'outside',
  per: 'node',
  least,
  full,
  what,
  ...rest,
})
const heap = (share: number, what: string, rest?: Partial<HeapRow>): HeapRow => ({
  place: 'heap',
  per: 'node',
  share,
  what,
  ...rest,
})

const ROWS = {
  program: { place: 'both', per: 'process', what: 'Node and the code; more with console, schema registry or metrics' },
  replicas: { place: 'both', per: 'node', what: "The replicas of a broker, with the kernel's memory for their files" },
  requests: outside(2.5, 160, 'Received requests, of which a fifth is for those of other nodes'),
  controllerRequests: outside(1, 160, "The same on a controller's listener"),
  waitingFetches: outside(0.25, 16, 'Waiting fetches of more than 64 KiB each'),
  unfinishedResponses: outside(1, 256, 'Responses to divisible requests, while they are built', {
    borrowsToFull: true,
  }),
  unsentResponses: outside(2, 128, 'Responses that clients have not received yet'),
  tails: outside(1, 64, 'The newest batches of the logs'),
  readAhead: outside(0, 32, 'Records that are read ahead for consumers'),
  indexes: outside(1, 128, 'Indexes of closed segments', { per: 'process' }),
  compactionKeys: outside(2, 128, 'The keys of a compaction'),
  freeBuffers: outside(4, 16, 'Buffers that wait to be used again', { borrowsToFull: true }),
  garbage: outside(4, 160, "The young generation, TLS's copies and garbage; not enforced", {
    per: 'process',
    keepsToShare: true,
  }),
  codecThreads: outside(0, 0, `Codec threads, each of which counts ${CODEC_THREAD_BYTES / MIB} MiB`, {
    onlyBorrows: true,
  }),
  tieredRecords: outside(12, 48, 'Records from tiered storage', { isTiered: true }),
  tieredIndexes: outside(1, 16, 'Indexes from tiered storage', { isTiered: true }),
  uploads: outside(16, 32, 'Parts of uploads to S3; at least two', { isTiered: true }),
  schemas: heap(1 / 4, 'Stored schemas'),
  groups: heap(1 / 4, 'Groups and their offsets', { yieldsToSchemas: true }),
  transactionalIds: heap(1 / 8, 'Transactional ids and their transactions', { yieldsToSchemas: true }),
  producerIds: heap(1 / 4, 'Producer ids, once for each partition that they write to', { yieldsToSchemas: true }),
  sessions: heap(1 / 8, 'Fetch sessions, share sessions and share partitions', { full: 256, yieldsToSchemas: true }),
  httpBodies: heap(1 / 16, 'Bodies of HTTP requests', { full: 128, per: 'process' }),
  caches: heap(1 / 16, 'Metrics of clients, regular expressions and parsed schemas', {
    full: 128,
    per: 'process',
    keepsToShare: true,
  }),
  diagnostics: heap(1 / 16, 'The journal, and the history for findings', { full: 32, keepsToShare: true }),
  unwrittenPages: { place: 'page cache', per: 'node', what: 'Records that may wait before write-back begins' },
} as const satisfies Record<string, BudgetRow>

export type Budget = keyof typeof ROWS
export const BUDGETS: Readonly<Record<Budget, BudgetRow>> = ROWS

/** The memory of a process, and what it runs. The other nodes of the process are taken to be like the one that asks. */
export interface Household {
  readonly bytes: number
  readonly nodes: number
  readonly brokers: number
  readonly isTiered: boolean
  /** The sum of `FEATURE_BYTES` for what is turned on. */
  readonly featureBytes?: number
  /** The replicas of one broker. */
  readonly replicas: number
  /** What the stored schemas of one node take. */
  schemasBytes(): number
  /** The size to which V8 lets the old generation grow. */
  v8Bytes(): number
  /** An estimate of that size, which is cheaper to get. */
  readonly expectedV8Bytes: number
}

type Layout = Pick<Household, 'nodes' | 'brokers' | 'isTiered' | 'featureBytes'>

const programBytes = ({ featureBytes = 0 }: Layout, lentPart: number): number =>
  PROGRAM_BYTES + (1 - lentPart) * featureBytes
export const lendableBytes = ({ featureBytes = 0 }: Layout): number => LENT_PART.inAll * featureBytes

/** Returns the budgets that a node has. */
export const budgetsOf = ({ isTiered }: Layout): Budget[] =>
  (Object.keys(ROWS) as Budget[]).filter((name) => isTiered || !('isTiered' in ROWS[name]))

export const copiesOf = ({ per }: Row, { nodes }: Layout): number => (per === 'node' ? nodes : 1)
export const leastOf = (row: OutsideRow, layout: Layout): number =>
  (row.least * MIB) / (row.isTiered ? 1 : copiesOf(row, layout))

/** Returns the least and the full size of all budgets outside the heap. */
function outsideRange(layout: Layout): { least: number; full: number } {
  const range = { least: 0, full: 0 }
  for (const name of budgetsOf(layout)) {
    const row = BUDGETS[name]
    if (row.place !== 'outside') continue
    range.least += copiesOf(row, layout) * leastOf(row, layout)
    range.full += copiesOf(row, layout) * row.full * MIB
  }
  return range
}

/** Returns the least memory for a process whose brokers have this many replicas each. */
export const neededBytes = (layout: Layout, replicas: number, lentPart = LENT_PART.toReplicas): number =>
  programBytes(layout, lentPart) +
  layout.brokers * replicas * REPLICA_BYTES +
  outsideRange(layout).least +
  LEAST_HEAP_BYTES

export const neededHeapBytes = ({ brokers }: Layout, replicas: number): number =>
  (8 / 7) * brokers * replicas * REPLICA_HEAP_BYTES

/**
 * Replicas may take all that the other budgets do not need for their least sizes, and seven eighths of V8's heap.
 * @param storedBytes the state in the process that cannot make room for them
 */
export function maxReplicasOf(home: Household, storedBytes = 0): number {
  const takenBytes = Math.max(0, storedBytes - LEAST_HEAP_BYTES)
  const inMemory = (home.bytes - neededBytes(home, 0) - STORED_COST * takenBytes) / home.brokers / REPLICA_BYTES
  const inHeap = (home.expectedV8Bytes - takenBytes) / neededHeapBytes(home, 1)
  return Math.max(FEW_REPLICAS, Math.floor(Math.min(inMemory, inHeap)))
}

/** How the memory is split that the program and the replicas leave. */
export interface Split {
  /** What the replicas leave of the memory that the features lend. */
  readonly unlentBytes: number
  /** What is left when the features have that, and each budget has its least size. */
  readonly spareBytes: number
  /** The part of that for the budgets outside the heap. */
  readonly outsideBytes: number
  /** From 0, where those have their least size, to 1. */
  readonly growth: number
  readonly heapBytes: number
}

export function splitOf(home: Household): Split {
  const { least, full } = outsideRange(home)
  const freeBytes = Math.max(0, home.bytes - neededBytes(home, home.replicas, LENT_PART.inAll))
  const unlentBytes = Math.min(freeBytes, lendableBytes(home))
  const spareBytes = freeBytes - unlentBytes
  const outsideBytes = Math.min(full - least, OUTSIDE_SHARE * spareBytes)
  const heapBytes = LEAST_HEAP_BYTES + spareBytes - outsideBytes
  return { unlentBytes, spareBytes, outsideBytes, growth: outsideBytes / (full - least), heapBytes }
}

/** The shares leave a sixteenth of V8's heap, which the first replicas take. */
export const heapBesideReplicas = (home: Household): number =>
  Math.max((16 / 15) * (home.v8Bytes() - home.brokers * home.replicas * REPLICA_HEAP_BYTES), LEAST_HEAP_BYTES)

export function partOfHeap(row: HeapRow, home: Household, heapBytes: number): number {
  const all = heapBytes / copiesOf(row, home)
  // Stored schemas are loaded even above their limit, and must not leave the other budgets with nothing.
  const left = row.yieldsToSchemas ? Math.max(all - home.schemasBytes(), all / 2) : all
  return Math.floor(Math.min(row.share * left, (row.full ?? Number.POSITIVE_INFINITY) * MIB))
}

/** Returns the bytes that a budget has if all are in use. The sum of the shares fits into the memory. */
export function shareOf(name: Budget, home: Household, split: Split = splitOf(home)): number {
  const row = BUDGETS[name]
  if (row.place === 'outside') {
    const least = leastOf(row, home)
    return Math.round(least + split.growth * (row.full * MIB - least))
  }
  if (row.place === 'heap')
    return partOfHeap(row, home, Math.min(split.heapBytes, home.v8Bytes(), heapBesideReplicas(home)))
  if (name === 'replicas') return maxReplicasOf(home) * REPLICA_BYTES
  // By default, Linux writes all dirty pages out at a tenth of the available memory, and blocks writers from 15% on.
  return name === 'program'
    ? programBytes(home, LENT_PART.inAll) + split.unlentBytes
    : Math.floor(home.bytes / 20 / home.nodes)
}

/** The parts of `unsentResponses` above which a remedy begins. */
export const RESPONSE_LEVELS = {
  /** A consumer's response is cut, except for its first batch. */
  oneResponse: 1 / 8,
  /** A consumer must first show that it reads. */
  proof: 1 / 2,
  /** Clients that have stopped reading are disconnected. */
  eviction: 3 / 4,
} as const
