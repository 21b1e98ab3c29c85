import { isObject } from '../../base/json/value.ts'
import { type Duration, fromTemporal } from '../../base/temporal.ts'
import { withTopicNames } from '../../base/topic-name.ts'
import { withCallSite, withCallSites } from '../../tools/controls/call-site.ts'
import { isTestContext } from '../../tools/controls/clear.ts'
import type { MessageTest, MessageWaitOptions } from '../../tools/controls/controls.ts'
import { Encodings } from '../../tools/controls/encodings.ts'
import type { ControlsAddress } from '../../tools/controls/remote/call-route.ts'
import { type TypedRead, topicControl, withDefinitions } from '../../tools/controls/typed-topic.ts'
import { ConfigError } from './errors.ts'
import { checkOptions } from './option-checks.ts'
import type { ConnectOptions, RemoteControls, RemoteFault } from './remote-types.ts'

// biome-ignore lint/suspicious/noExplicitAny: RemoteControls gives each call its types
type Call = (...args: any[]) => Promise<any>
type Routes = (route: string) => Call

/**
 * Returns the controls of a broker or cluster in another process. It sends nothing until the first call.
 * @param url the address of its controls; by default the variable ODRADEK_CONTROLS, which `odradek run` sets
 */
export function connect(
  url: string | undefined = process.env.ODRADEK_CONTROLS,
  options: ConnectOptions = {},
): RemoteControls {
  checkOptions('connect', options, ['token'])
  if (typeof url !== 'string' || url === '')
    throw new ConfigError(
      'connect needs the URL of the controls, or the variable ODRADEK_CONTROLS: use odradek run --controls 0, or pass controlsUrl',
    )
  const address = { at: url, token: options.token }
  const route: Routes = (name) =>
    withCallSite(async (...args: unknown[]) =>
      (await import('../../tools/controls/remote/call-route.ts')).callRoute(address, name, args),
    )
  const encodings = new Encodings()
  const removing =
    (control: string, call: Call): Call =>
    (...args) => {
      encodings.end(control)
      return call(...args)
    }
  return {
    ...recordControls(address, encodings),
    faults: faultControls(route),
    clock: {
      now: async () => (await route('GET /clock')()).now,
      advance: async (duration, given) =>
        void (await route('POST /clock')(durationText('the duration', duration), given)),
    },
    activity: {
      events: route('GET /events'),
      requests: route('GET /requests'),
      clients: route('GET /clients'),
      groupEvents: route('GET /groups/{group}/events'),
      producers: route('GET /producers'),
      transactions: route('GET /transactions'),
    },
    findings: route('GET /findings'),
    report: async () => (await route('GET /report')()).text,
    waitForGroup: route('GET /groups/{group}'),
    expectStop: route('POST /groups/{group}/expect-stop'),
    waitForNoLag: route('GET /groups/{group}/lag'),
    waitForIdle: route('GET /idle'),
    waitForPartition: route('GET /topics/{topic}/partitions/{partition}'),
    moveLeader: route('POST /topics/{topic}/leader'),
    clear: removing('clear()', (given) => route('POST /clear')(isTestContext(given) ? {} : given)),
    reset: removing('reset()', (given) => route('POST /reset')({ nodes: given?.nodes === true })),
    claimData: route('POST /test/claim'),
    beginTest: removing('beginTest()', route('POST /test/begin')),
    endTest: route('POST /test/end'),
    testSummary: route('POST /test/summary'),
    snapshot: (name = 'default') => route('POST /snapshots/{name}')(name),
    restore: removing('restore()', (name = 'default') => route('POST /snapshots/{name}/restore')(name)),
    chaos: (given = {}) =>
      route('POST /chaos')({
        ...given,
        feed: Array.isArray(given.feed) ? given.feed.map(withTopicNames) : given.feed,
        duration: durationText('duration', given.duration),
        patience: durationText('patience', given.patience),
      }),
    verdict: route('GET /verdict'),
    processed: (records) => route('POST /processed')(Array.isArray(records) ? records.map(withTopicNames) : records),
    restart: () => route('POST /broker/restart')(),
    pause: () => route('POST /broker/pause')(),
    unpause: () => route('POST /broker/unpause')(),
    nodes: route('GET /nodes'),
    node: (id) => ({
      kill: () => route('POST /nodes/{id}/kill')(id),
      stop: () => route('POST /nodes/{id}/stop')(id),
      start: () => route('POST /nodes/{id}/start')(id),
      isolate: () => route('POST /nodes/{id}/isolate')(id),
      heal: () => route('POST /nodes/{id}/heal')(id),
      stall: () => route('POST /nodes/{id}/stall')(id),
      release: () => route('POST /nodes/{id}/release')(id),
    }),
  }
}

function durationText(name: string, given: string | Duration | undefined): string | undefined {
  const duration = fromTemporal(name, 'duration', given)
  return typeof duration === 'number' ? `${duration}ms` : duration
}

function faultControls(route: Routes): RemoteControls['faults'] {
  const faultOf = ({ id, description }: RemoteFault): RemoteFault => ({
    id,
    description,
    hits: async () => (await route('GET /faults/{id}')(id)).hits,
    hit: async (times: unknown = 1, options = {}) =>
      void (await route('GET /faults/{id}')(
        id,
        isObject(times) ? { ...(times as object), hits: 1 } : { ...(options as object), hits: times },
      )),
    remove: async () => void (await route('DELETE /faults/{id}')(id)),
    [Symbol.asyncDispose]() {
      return this.remove()
    },
  })
  const add = async (api: string, fields: object): Promise<RemoteFault> =>
    faultOf(await route('POST /faults')(api, fields))
  return {
    error: (api, error, options) => add(api, { ...options, error }),
    delay: (api, delayMs, options) => add(api, { ...options, delayMs }),
    disconnect: (api, options) => add(api, { ...options, disconnect: true }),
    list: async () => (await route('GET /faults')()).map(faultOf),
    clear: async () => void (await route('DELETE /faults')()),
  }
}

function recordControls(
  address: ControlsAddress,
  encodings: Encodings,
): Pick<RemoteControls, 'produce' | 'messages' | 'waitForMessages' | 'topic'> {
  const remote = () => import('../../tools/controls/remote/remote-records.ts')
  const formatOf = ({ decode }: { decode?: boolean }) => (decode ? 'decoded-parts' : 'records')
  const produce: Call = async (topic, records) => (await remote()).produce(address, topic, records)
  const messages: Call = async (topic, options = {}) =>
    (await remote()).messages({ address, topic, format: formatOf(options ?? {}) }, options)
  const waitForMessages: Call = async (topic, goal: number | MessageTest, options: MessageWaitOptions = {}) =>
    (await remote()).waitForMessages({ address, topic, format: formatOf(options as object) }, goal, options)
  const topic = topicControl((name) => {
    const of = ({ decoding, convert }: TypedRead) =>
      ({ address, topic: name, format: `${decoding}-parts`, convert }) as const
    return {
      produce: async (records, create) => (await remote()).produce(address, name, records, create),
      messages: async (options, read) => (await remote()).messages(of(read), options),
      waitForMessages: async (goal, options, read) => (await remote()).waitForMessages(of(read), goal, options),
    }
  }, encodings)
  return { ...withDefinitions(withCallSites({ produce, messages, waitForMessages }), topic), topic }
}
