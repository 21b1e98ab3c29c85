// Compares what `watch` and `trace` say with what the services have printed. Each function returns the differences.

const nameOf = ({ topic, partition, offset }) => `${topic}-${partition} at ${offset}`
const covers = (event, { topic, partition, offset }) =>
  event.topic === topic && event.partition === partition && event.start <= offset && offset < event.end
const offsetsOf = ({ topic, partition, start, end }) =>
  Array.from({ length: end - start }, (_, at) => ({ topic, partition, offset: start + at }))

export function* againstWatch(application, allEvents) {
  const events = allEvents.filter(({ topic }) => topic?.startsWith(application.named('')))
  const [writes, receipts] = ['wrote', 'received'].map((kind) => events.filter((event) => event.kind === kind))
  const [written, read] = ['wrote', 'read'].map((event) => application.logged(event))
  const isOf = (event, { clientId }) => clientId === undefined || event.clientId === clientId
  for (const record of written)
    if (!writes.some((event) => covers(event, record) && isOf(event, record.service)))
      yield `watch lacks that ${record.service.name} wrote ${nameOf(record)}`
  for (const record of read) {
    const { group, clientId } = record.service
    // Only clients that share an id may be "one of".
    const names = ({ groupIds }) => groupIds.includes(group) && (clientId === undefined || groupIds.length === 1)
    if (!receipts.some((event) => covers(event, record) && isOf(event, record.service) && names(event)))
      yield `watch lacks that ${record.service.name} received ${nameOf(record)}`
  }
  const hasRead = (groupId, place) => read.some((one) => one.service.group === groupId && nameOf(one) === nameOf(place))
  for (const event of receipts)
    if (!offsetsOf(event).every((place) => event.groupIds.some((groupId) => hasRead(groupId, place))))
      yield `no service has printed: ${event.text}`
  for (const event of events.filter(({ skipped, groupIds }) => skipped && groupIds.length === 1))
    if (offsetsOf({ ...event, ...event.skipped }).some((place) => hasRead(event.groupIds[0], place)))
      yield `a service contradicts: ${event.text}`
}

/** @param isWhole false if a broker has lost its journal, so that writers and skips may be unknown */
export function* againstTrace(application, key, allRecords, isWhole) {
  const records = allRecords.filter(({ topic }) => topic.startsWith(application.named('')))
  const [written, read] = ['wrote', 'read'].map((event) => application.logged(event).filter((one) => one.key === key))
  for (const { service, ...place } of written) {
    const record = records.find((one) => nameOf(one) === nameOf(place))
    const clientId = record?.writer?.clientId
    const isRight = clientId === undefined ? record && !isWhole : (service.clientId ?? clientId) === clientId
    if (!isRight) yield `trace has ${clientId} as the writer of ${nameOf(place)}, which ${service.name} wrote`
  }
  for (const record of records)
    for (const { group, name } of application.services.filter(({ from }) => from === record.topic)) {
      const hasRead = read.some((one) => one.service.group === group && nameOf(one) === nameOf(record))
      const { state, note } = record.groups.find(({ groupId }) => groupId === group) ?? {}
      const isRight = hasRead ? ['received', 'committed'].includes(state) : state === 'skipped'
      if (!isRight && (isWhole || state === 'skipped'))
        yield `trace has ${name} at ${nameOf(record)} as ${state} (${note})`
    }
}
