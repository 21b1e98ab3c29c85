import { clientKey } from '../../../clients/identity.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'
import { clientSubject, listed } from '../words.ts'

/** Notes the clients that work here, and would not on Apache Kafka 4 (ADR 3). */
export const oldVersions = (survey: Survey): Finding[] =>
  Array.from(Map.groupBy(survey.oldVersions, clientKey).values(), (uses) => {
    const { clientId } = uses[0]!
    const requests = listed(uses.map(({ api, version }) => `${api} v${version}`))
    return {
      kind: 'old-api-version',
      severity: 'warning',
      isNote: true,
      summary: `${clientSubject(clientId)} sends ${requests}, which Apache Kafka 4 refuses.`,
      evidence: [],
      advice: 'Upgrade it, or name your release with --as-version.',
      clientId,
    }
  })
