import { adviceFor, describeSpending } from '../../../base/budgets/warnings.ts'
import type { Finding } from '../finding.ts'
import type { Survey } from '../survey.ts'

/** Finds the brokers whose memory for groups, transactional ids or producer ids fills up, and the clients that fill it. */
export function fillingBudgets({ budgets }: Survey): Finding[] {
  return budgets.map((use) => {
    const { budget, nodeId, percent, isRefusing, holder, client } = use
    return {
      kind: 'memory-budget',
      key: [nodeId, budget],
      severity: isRefusing ? 'error' : 'warning',
      summary: `The ${budget} of broker ${nodeId} use ${percent}% of their memory limit.`,
      evidence: [
        ...describeSpending(use),
        isRefusing
          ? 'The broker has refused requests for this reason in the last two minutes.'
          : 'Above 50%, the broker can refuse the clients that create the most.',
      ],
      advice: adviceFor(budget),
      nodeId,
      ...(client && { clientId: client.clientId }),
      ...(holder && budget === 'producer ids' && { topic: holder.name }),
    }
  })
}
