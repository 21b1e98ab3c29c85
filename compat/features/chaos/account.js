// Computes which records `odradek chaos` must report as lost, duplicated or otherwise mishandled. To do so, this module
// compares the event log of the sample application (the "shop") with the content of the topics after the run.
import assert from 'node:assert/strict'

/**
 * Works out which records `odradek chaos` should report. For each kind of problem, such as `lost`, the result lists the
 * keys that must be reported (`certain`) and the keys that may be reported (`possible`).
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
    // The failed writes that the application did not retry. `odradek chaos` must report the writes that a broker
    // refused. Reporting is optional for writes that got no response, because those writes may never have reached a
    // broker.
    'gave up': { certain: refused, possible: [...refused, ...without(keysOf('unanswered'), ordered)] },
    // A record is 'skipped' if no broker ever sent it to the consumer. An unread record was certainly skipped if it was
    // written while the restarted consumer was still rejoining its group. Other unread records were only possibly
    // skipped, because the client library may have fetched and dropped them.
    skipped: { certain: within(acknowledgedBeforeRejoin(lines), unread), possible: unread },
    missing: exactly(within(without(ordered, billed), keysOf('received'))),
    // Orders that the application invoiced twice. `odradek chaos` must report these orders (`certain`). The exception
    // is an order that also appears twice in the input topic: reporting that order is optional (`possible`).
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

/** Compares the report of `odradek chaos` with the log of a billing service, and with the records of its topics. */
export function assertAgreementWithLog({ verdicts, allowed, checks, text }, log, { orders, ...outputs }) {
  const logged = (event) => [...log.matchAll(new RegExp(`${event} order (\\d+)`, 'g'))].map(([, id]) => Number(id))
  const idOf = ({ value }) => JSON.parse(value).id
  const keysOf = (records) => records.map(({ key }) => key).sort()
  const named = (kind) => keysOf([...verdicts, ...allowed].flatMap((one) => (one.kind === kind ? one.records : [])))
  const ordersWith = (ids) => keysOf(orders.filter((order) => ids.includes(idOf(order))))
  const agrees = (what, one, other) => assert.deepEqual(one, other, `${what}: ${one} instead of ${other}\n${text}`)
  const results = Object.values(outputs).flat().map(idOf)
  const unsettled = without(orders.map(idOf), results)
  const repeated = extraCopies(results).flatMap((id) => ordersWith([id]))
  // Where keys repeat, a second result for one order stands in for another order with the same key.
  agrees('missing', named('missing'), lessEach(ordersWith(unsettled), repeated))
  agrees('lost', within(named('lost'), ordersWith(unsettled)), ordersWith(within(unsettled, logged('settled'))))
  agrees('skipped but received', within(named('skipped'), ordersWith(logged('received'))), [])
  agrees('doubled but stored once', lessEach(named('doubled'), repeated), [])
  agrees('checked', checks[0].records, orders.length)
}

/** Compares the report of `odradek chaos` with the orders that have fewer than `each` records in the outputs. */
export function assertAgreementWithCounts({ verdicts, checks, text }, orders, outputs, each) {
  const short = orders.map(({ key }) => key).filter((key) => outputs.filter((one) => one.key === key).length < each)
  const named = verdicts.flatMap(({ kind, records }) => (kind === 'missing' ? records.map(({ key }) => key) : []))
  assert.deepEqual(named.sort(), short.sort(), `missing: ${named} instead of ${short}\n${text}`)
  assert.equal(checks[0].records, orders.length, text)
}

/** Removes one copy from `keys` for each of `others`. */
const lessEach = (keys, others) => others.reduce((left, key) => left.filter((_, at) => at !== left.indexOf(key)), keys)
const without = (keys, others) => keys.filter((key) => !others.includes(key))
const within = (keys, others) => keys.filter((key) => others.includes(key))
const extraCopies = (keys) => keys.filter((key, at) => keys.indexOf(key) < at)

/**
 * Returns the keys of the records that were overtaken: a record that was sent later has a lower offset in the same
 * partition.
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
