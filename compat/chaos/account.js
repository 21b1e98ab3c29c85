// Computes which records `odradek chaos` must report as lost, duplicated or otherwise mishandled. To do so, it compares
// the event log of the sample application (the "shop") with the content of the topics after the run.
import assert from 'node:assert/strict'

/**
 * Computes what the report of `odradek chaos` should say about the application under test. For each kind of problem,
 * such as `lost`, returns two lists of record keys. The report must include all keys of the list `certain`, and no key
 * outside the list `possible`.
 *
 * @param account the application's event log, with an event and a key on each line
 * @param topics the committed records of the topics `orders` and `invoices`
 */
function expectedKeys(account, { orders, invoices }) {
  const lines = account.split('\n').map((line) => line.split(' '))
  const keysOf = (wanted) => lines.filter(([event]) => event === wanted).map(([, key]) => key)
  const [ordered, billed] = [orders, invoices].map((records) => records.map(({ key }) => key))
  const exactly = (keys) => ({ certain: keys, possible: keys })
  const refused = without(keysOf('refused'), ordered)
  const unread = without(ordered, keysOf('received'))
  const billedAgain = within(extraCopies(billed), extraCopies(keysOf('invoiced')))
  return {
    lost: exactly(without(keysOf('acknowledged'), ordered)),
    doubled: { certain: extraCopies(ordered), possible: [...extraCopies(ordered), ...extraCopies(billed)] },
    reordered: { certain: [], possible: overtaken(orders, keysOf('sent')) },
    // 'gave up' means that the application did not retry a failed write. `odradek chaos` can miss an unanswered write,
    // because that write may never have reached a broker.
    'gave up': { certain: refused, possible: [...refused, ...without(keysOf('unanswered'), ordered)] },
    // 'skipped' means that no broker sent the record to the consumer. `odradek chaos` must report an unread record if
    // it was written between an application restart and the next partition assignment. The client library may have
    // prefetched and dropped any other unread record.
    skipped: { certain: within(acknowledgedBeforeRejoin(lines), unread), possible: unread },
    missing: exactly(within(without(ordered, billed), keysOf('received'))),
    // 'twice' means that the application wrote two invoices for one order. `odradek chaos` need not report this if the
    // order itself is duplicated in the topic `orders`.
    twice: { certain: without(billedAgain, extraCopies(ordered)), possible: billedAgain },
  }
}

/**
 * Compares the report of `odradek chaos` with `account`, the event log of the application under test. Fails if the
 * report misses a mishandled record, or lists a correctly handled record.
 *
 * @param kinds kinds of problem, such as `lost`, that are checked even if the report does not mention them
 */
export function assertAgreement({ verdicts, text }, account, topics, kinds) {
  const expected = expectedKeys(account, topics)
  for (const kind of new Set([...kinds, ...verdicts.map(({ kind }) => kind)])) {
    const named = verdicts.flatMap((verdict) => (verdict.kind === kind ? verdict.records.map(({ key }) => key) : []))
    assert.ok(kind in expected, `the account gives no reason for the verdict "${kind}"\n${text}`)
    const { certain, possible } = expected[kind]
    assert.deepEqual(without(named, possible), [], `"${kind}" names records that the account clears\n${text}`)
    assert.deepEqual(without(certain, named), [], `"${kind}" lacks records that the account has\n${text}`)
  }
}

const without = (keys, others) => keys.filter((key) => !others.includes(key))
const within = (keys, others) => keys.filter((key) => others.includes(key))
const extraCopies = (keys) => keys.filter((key, at) => keys.indexOf(key) < at)

/**
 * Returns the keys of the orders that are out of sequence: each is stored in its partition after an order that was sent
 * later.
 */
function overtaken(orders, sent) {
  const isOvertaking = (one, other) =>
    one.partition === other.partition && one.offset < other.offset && sent.indexOf(one.key) > sent.indexOf(other.key)
  return orders.filter((order) => orders.some((other) => isOvertaking(other, order))).map(({ key }) => key)
}

/**
 * Returns the keys of the orders that were acknowledged after the sample application had restarted, but before its
 * consumer was assigned partitions again.
 */
function acknowledgedBeforeRejoin(lines) {
  const keys = []
  let [hasReceived, isJoining] = [false, false]
  for (const [event, key] of lines) {
    if (event === 'received') hasReceived = true
    if (event === 'started' || event === 'assigned') isJoining = event === 'started' && hasReceived
    if (event === 'acknowledged' && isJoining) keys.push(key)
  }
  return keys
}
