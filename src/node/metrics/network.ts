import { gauge, type Metric } from '../../base/metrics.ts'
import type { NodeComponents } from '../node-components.ts'

/** Returns the metrics of what new connections depend on. Apache Kafka has none of them. */
export function networkMetrics({ tls, connectors }: NodeComponents): Metric[] {
  const expiries = tls?.certificates.map(({ listener, validToMs }) => ({
    value: validToMs / 1000,
    labels: { listener },
  }))
  return [
    gauge(
      'odradek_dns_failing_names',
      'Names of nodes whose last look-up was slow or failed.',
      connectors.names.evidence.length,
    ),
    gauge(
      'odradek_tls_certificate_expiry_time_seconds',
      "Unix time at which a listener's certificate or an issuer expires.",
      expiries ?? [],
    ),
  ]
}
