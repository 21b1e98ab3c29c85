import { API_KEY } from '../../../protocol/api/index.ts'
import { Codec } from '../../../protocol/compression/index.ts'
import { buildBatch, type RecordInput } from '../../../protocol/records/build.ts'
import type { StartedBroker } from '../../child.ts'
import { type CostCase, errorOfRequest, tally } from '../case.ts'

/**
 * These benchmark cases send HTTP requests with large bodies, and make the web console show records that are expensive
 * to process.
 */

const MIB = 1024 * 1024
const flags = ['--topic', 't:4', '--console', '0', '--controls', '0', '--schema-registry', '0']

type Server = 'console' | 'controls' | 'schema registry'
type Post = readonly [server: Server, path: string, body: string]

const urlOf = ({ output }: StartedBroker, server: Server): string =>
  `http://${new RegExp(`${server}: (?:http://)?([^\\s,]+)`).exec(output)![1]}`

/** Sends a POST request, and returns the HTTP status of the response. */
async function post(broker: StartedBroker, [server, path, body]: Post): Promise<number> {
  const response = await fetch(urlOf(broker, server) + path, { method: 'POST', body })
  await response.arrayBuffer()
  return response.status
}

/** Returns a case that sends all the given requests at once. */
const posts = (requests: () => readonly Post[]): CostCase => ({
  flags,
  load: async (broker) => tally(await Promise.all(requests().map((request) => post(broker, request)))),
})

const times = <T>(count: number, item: T): T[] => Array<T>(count).fill(item)
const listOf = (count: number, item: string): string => `[${times(count, item).join()}]`
const toConsole = (record: string): Post => ['console', '/api/topics/t/records', `{"record":${record}}`]
const toControls = (records: string): Post => ['controls', '/topics/t/messages', `{"records":${records}}`]

/**
 * Returns a benchmark case that produces `records` as one gzip batch. The case then searches, downloads and replays
 * those records through concurrent requests to the web console.
 */
const shownInConsole = (records: () => Partial<RecordInput>[]): CostCase => ({
  flags,
  prepare: ({ address }) => {
    const all = records().map((record) => ({ timestamp: Date.now(), key: null, value: null, ...record }))
    const partitionData = [{ index: 0, records: buildBatch({ codec: Codec.GZIP, records: all }) }]
    const request = { acks: 1, timeoutMs: 60_000, topicData: [{ name: 't', partitionData }] }
    return errorOfRequest(address, API_KEY.PRODUCE, 9, request, () => 0)
  },
  load: posts(() => [
    ['console', '/api/topics/t/search', '{}'],
    ['console', '/api/topics/t/search', '{"text":"absent"}'],
    ['console', '/api/topics/t/download', '{"places":"0:0"}'],
    ['console', '/api/topics/t/replay', '{"place":"0:0"}'],
  ]).load,
})

/** Returns a case that reads a topic with `count` records of one byte through the test controls. */
const readByControls = (count: number, query = ''): CostCase => ({
  flags,
  async prepare(broker) {
    for (let at = 0; at < count; at += 20_000) await post(broker, toControls(listOf(20_000, '"a"')))
  },
  async load(broker) {
    const { status, body } = await fetch(`${urlOf(broker, 'controls')}/topics/t/messages${query}`)
    let bytes = 0
    for await (const chunk of body!) bytes += chunk.length
    return `${status} with ${Math.round(bytes / 1e6)} MB`
  },
})

export const cases: Record<string, CostCase> = {
  consoleBodyOf5MillionObjects: posts(() => [
    ['console', '/api/topics', `{"name":"x","configs":{"a":${listOf(5 * MIB, '{}')}}}`],
    toConsole(`{"value":${listOf(5 * MIB, '{}')}}`),
  ]),
  console40ValuesOf15MiB: posts(() => times(40, toConsole(`{"value":"${'a'.repeat(15 * MIB)}"}`))),
  console10RecordsOf99000Headers: posts(() =>
    times(10, toConsole(`{"value":"","headers":{"a":${listOf(99_000, '1')}}}`)),
  ),
  controls200000Records: posts(() => [toControls(listOf(200_000, '{"value":"a"}'))]),
  controls999000Records: posts(() => [toControls(listOf(999_000, '"a"'))]),
  controls2MillionRecords: posts(() => [toControls(listOf(2_200_000, '{"value":"a"}'))]),
  controlsRead200000Records: readByControls(200_000),
  controlsAwaitMillionRecords: readByControls(1_000_000, '?count=1000000&format=records'),
  controlsValueOf31MiB: posts(() => [toControls(`[{"value":"€${'a'.repeat(31 * MIB)}"}]`)]),
  bodiesForAllThreeServers: posts(() => [
    ...times(10, toConsole(`{"value":"${'a'.repeat(15 * MIB)}"}`)),
    ...times(10, toControls(listOf(100_000, '{"value":"a"}'))),
    ...times<Post>(40, ['schema registry', '/subjects/a/versions', `{"schema":"1","a":${listOf(400_000, '{}')}}`]),
  ]),
  consoleShows3MillionHeaders: shownInConsole(() => [{ headers: times(3_000_000, { key: '', value: null }) }]),
  consoleShowsValueOf15MiB: shownInConsole(() => [{ value: Buffer.alloc(15 * MIB) }]),
  consoleShowsValueOf300MB: shownInConsole(() => [{ value: Buffer.alloc(300_000_000) }]),
}
