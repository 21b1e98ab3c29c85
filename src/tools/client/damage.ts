import { ErrorCode } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { DamageQuestion } from '../../../protocol/observation-requests.ts'
import type { DamageEvidence, SilentVoter } from '../../../protocol/observations.ts'
import type { Client } from './client.ts'
import { ClientError, NotOffered } from './client-error.ts'
import { observationsOf, ofOtherRelease } from './observations.ts'

export const NO_DAMAGE_REPORT = 'It runs another Kafka.'

export interface NodeIds {
  readonly brokers: readonly number[]
  /** The voters that serve no clients. A broker asks them. */
  readonly voters: readonly number[]
}

/** Returns what each node knows about damage on its disks, or why it has not told. */
export async function damageReports(
  client: Client,
  { brokers, voters }: NodeIds,
  question: DamageQuestion = 'damage',
): Promise<Map<number, DamageEvidence | Error>> {
  const reports = new Map<number, DamageEvidence | Error>()
  const ask = async (via: number, others?: readonly number[]): Promise<void> => {
    try {
      for (const one of await observationsOf(client, via, question, others?.join()))
        reports.set(one.nodeId, 'failure' in one ? silenceOf(one) : (ofOtherRelease(one.nodeId, one) ?? one))
    } catch (error) {
      if (!(error instanceof ExpectedError)) throw error
      for (const id of others ?? [via])
        reports.set(id, error instanceof NotOffered ? new NotOffered(NO_DAMAGE_REPORT) : error)
    }
  }
  for (const id of [...brokers, ...voters]) reports.set(id, new NotOffered('No broker could ask it.'))
  await Promise.all(brokers.map((id) => ask(id)))
  const via = brokers.find((id) => !(reports.get(id) instanceof Error))
  if (via !== undefined && voters.length > 0) await ask(via, voters)
  return reports
}

export const silenceOf = ({ failure }: SilentVoter): Error =>
  failure === null ? new NotOffered(NO_DAMAGE_REPORT) : new ClientError(failure)

export const isDenied = (report: unknown): boolean =>
  report instanceof ClientError && report.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
