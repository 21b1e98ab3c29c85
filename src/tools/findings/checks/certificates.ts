import type { CertificateEvidence, DamageEvidence } from '../../../../protocol/observations.ts'
import type { Finding } from '../finding.ts'
import { duration, sentence } from '../words.ts'

/** Tools that renew certificates do so with a third of the lifetime left, and that lifetime may be a single day. */
const WARNING = { ms: 30 * 86_400_000, partOfLifetime: 1 / 5 }

const isEnding = ({ validFromMs, validToMs, leftMs }: CertificateEvidence): boolean =>
  leftMs < Math.min(WARNING.ms, WARNING.partOfLifetime * (validToMs - validFromMs))

/** Finds nodes with a certificate that has expired, or soon will. */
export const expiringCertificates = (nodes: readonly DamageEvidence[]): Finding[] =>
  nodes.flatMap(({ nodeId, health }): Finding | [] => {
    const ending = (health.certificates ?? []).filter(isEnding)
    if (ending.length === 0) return []
    const leftMs = Math.min(...ending.map((certificate) => certificate.leftMs))
    return {
      kind: 'certificate-expiring',
      severity: leftMs < 0 ? 'error' : 'warning',
      summary: `A certificate of node ${nodeId} ${leftMs < 0 ? 'has expired' : `expires in ${duration(leftMs)}`}.`,
      evidence: [
        ...ending.map(({ listener, name, validToMs }) =>
          sentence(`listener ${listener}: ${name} is valid until ${new Date(validToMs).toISOString()}`),
        ),
        'After that, open connections go on, and new ones fail.',
      ],
      advice: 'Renew the certificate, and replace the file of its store. The node reloads it without a restart.',
      nodeId,
    }
  })
