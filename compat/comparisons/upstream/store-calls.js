// Tests of tiered storage wait for the calls that a broker makes to its plug-in. These are the same calls to Odradek's store.
import { LocalLayout } from '../../../src/tiered/store/local-layout.ts'

const INDEX_EVENTS = {
  offset: 'FETCH_OFFSET_INDEX',
  timestamp: 'FETCH_TIME_INDEX',
  transaction: 'FETCH_TRANSACTION_INDEX',
  producerSnapshot: 'FETCH_PRODUCER_SNAPSHOT',
  leaderEpoch: 'FETCH_LEADER_EPOCH_CHECKPOINT',
}
const EVENTS = {
  upload: () => 'COPY_SEGMENT',
  delete: () => 'DELETE_SEGMENT',
  read: () => 'FETCH_SEGMENT',
  index: (kind) => INDEX_EVENTS[kind],
}
const listenersByStore = new WeakMap()

for (const [method, eventOf] of Object.entries(EVENTS)) {
  const original = LocalLayout.prototype[method]
  LocalLayout.prototype[method] = async function (segment, ...rest) {
    const result = await original.call(this, segment, ...rest)
    const { topic, topicId, partition, segmentId, startOffset } = segment
    listenersByStore.get(this.objects)?.({ type: eventOf(...rest), topic, topicId, partition, segmentId, startOffset })
    return result
  }
}

/** Returns an `openObjectStore` whose stores report each call for a segment that has succeeded. */
export function withStoreCalls(openObjectStore, onCall) {
  return async (location) => {
    const store = await openObjectStore(location)
    listenersByStore.set(store, onCall)
    return store
  }
}
