import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { clientText, duration } from '../words.ts'

/** A quota is meant to smooth bursts. It is reported when it takes this share of a client's time for this long. */
const ALWAYS = { share: 0.5, forMs: 60_000 }

/** Finds clients that spend most of their time waiting for a quota. They get no error, and so may not log anything. */
export function throttledClients({ client, clients, nowMs }: Survey): Finding[] {
  const throttled = clients.flatMap(({ clientId, user, throttle }) => {
    if (throttle === undefined) return []
    const { api, sinceMs, untilMs, waitMs } = throttle
    const [share, forMs] = [waitMs / (untilMs - sinceMs), Math.min(nowMs, untilMs) - sinceMs]
    return share >= ALWAYS.share && forMs >= ALWAYS.forMs ? { clientId, user, api, share, forMs } : []
  })
  return Array.from(
    Map.groupBy(throttled, ({ clientId }) => clientId),
    ([clientId, [first]]) => {
      const { user, api, share, forMs } = first!
      return {
        kind: 'client-throttled',
        severity: 'warning',
        summary: `A quota keeps holding back ${clientText(clientId)}.`,
        evidence: [
          `For ${duration(forMs)} it has had to wait ${Math.round(100 * share)}% of the time, last after a ${api} request.`,
          `The client's user is ${user}.`,
        ],
        advice:
          'Raise or remove the quota that applies, or the records of a producer may time out, and a consumer may fall behind.',
        command: `"${client.commands.listQuotas()}" shows the quotas.`,
        clientId,
      }
    },
  )
}
