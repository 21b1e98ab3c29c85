import { gauge, type Metric, type RecentValues, type Sample } from '../../base/metrics.ts'
import type { NetServer } from '../../net/server.ts'
import type { ClientQuotas } from '../../quota/client-quotas.ts'
import type { ConnectionRates } from '../../quota/connection-rates.ts'
import { namesOfMeter } from '../../quota/limits.ts'
import type { MeterTable, RateMeter } from '../../quota/meters.ts'

const QUOTA = 'kafka_server_quota'
const SOCKETS = 'kafka_server_socket_server_metrics'

const averageOf = (values: RecentValues, nowMs: number): number => values.average(nowMs) || 0

/**
 * Returns the quota metrics, with one time series for each user or client id whose usage is being measured. Clients
 * without a quota are not measured, and so do not appear.
 */
export function clientQuotaMetrics({ meters }: ClientQuotas, nowMs: number): Metric[] {
  const labelled = <Meter>(resource: string, table: MeterTable<Meter>) =>
    table.list(nowMs).map(([key, meter]) => {
      const { user, clientId } = namesOfMeter(key)
      return { meter, labels: { resource, user, clientId } }
    })
  const samples = <Meter>(all: ReturnType<typeof labelled<Meter>>, read: (meter: Meter) => number): Sample[] =>
    all.map(({ meter, labels }) => ({ value: read(meter), labels }))
  const rate = (meter: RateMeter) => meter.perSecond(nowMs)
  const throttleTime = (meter: RateMeter) => averageOf(meter.throttleTimes, nowMs)
  const produce = labelled('Produce', meters.produce)
  const fetch = labelled('Fetch', meters.fetch)
  const request = labelled('Request', meters.request)
  const mutation = labelled('ControllerMutation', meters.mutation)
  return [
    gauge(`${QUOTA}_byte_rate`, 'Bytes per second of clients with a quota.', [
      ...samples(produce, rate),
      ...samples(fetch, rate),
    ]),
    gauge(
      `${QUOTA}_request_time`,
      'Percent of the time of the event loop that clients with a quota use.',
      samples(request, rate),
    ),
    gauge(
      `${QUOTA}_mutation_rate`,
      'Partitions per second that clients with a quota create or delete.',
      samples(mutation, rate),
    ),
    gauge(
      `${QUOTA}_tokens`,
      'Partitions that may still be created or deleted under this quota before requests are throttled.',
      samples(mutation, (meter) => meter.tokens(nowMs)),
    ),
    gauge(`${QUOTA}_throttle_time`, 'Average milliseconds of recent throttle times.', [
      ...samples(produce, throttleTime),
      ...samples(fetch, throttleTime),
      ...samples(request, throttleTime),
      ...samples(mutation, throttleTime),
    ]),
  ]
}

export function connectionRateMetrics(rates: ConnectionRates, { connections }: NetServer, nowMs: number): Metric[] {
  const listeners = [...rates.listeners].map(([listener, meters]) => ({ labels: { listener }, ...meters }))
  return [
    gauge(
      `${SOCKETS}_broker_connection_accept_rate`,
      'New connections per second that count for max.connection.creation.rate.',
      rates.broker.perSecond(nowMs),
    ),
    gauge(
      `${SOCKETS}_connection_accept_rate`,
      'New connections per second.',
      listeners.map(({ labels, accepted }) => ({ labels, value: accepted.perSecond(nowMs) })),
    ),
    gauge(
      `${SOCKETS}_connection_accept_throttle_time`,
      'Average milliseconds that recent connections waited for max.connection.creation.rate.',
      listeners.map(({ labels, accepted }) => ({ labels, value: averageOf(accepted.throttleTimes, nowMs) })),
    ),
    gauge(
      `${SOCKETS}_ip_connection_accept_throttle_time`,
      'Average milliseconds after which recent connections were closed for the quota of their address.',
      listeners.map(({ labels, addressThrottleTimes }) => ({ labels, value: averageOf(addressThrottleTimes, nowMs) })),
    ),
    gauge(
      `${QUOTA}_muted_connections`,
      'Connections that are not read because their client has exceeded a quota.',
      [...connections].filter(({ isMuted }) => isMuted).length,
    ),
  ]
}
