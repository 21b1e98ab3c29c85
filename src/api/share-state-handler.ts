import type { ErrorCode } from '../../protocol/errors.ts'
import { type StateRequests, type StateResult, stateResult } from '../../protocol/share/state.ts'
import { pause } from '../base/time.ts'
import type { Services } from './services.ts'

/**
 * The share coordinator works through a request this many partitions at a time, and serves other clients in between.
 */
const PARTITIONS_AT_ONCE = 1000

interface StateRequest<Partition> {
  readonly groupId: string
  readonly topics: readonly { topicId: string; partitions: (Partition & { partition: number })[] }[]
}

/** Returns the handler fields that the five state APIs of the share coordinator have in common. */
export function shareStateHandler<Name extends keyof StateRequests>(services: Services, name: Name) {
  const withResults = <Partition>({ topics }: StateRequest<Partition>, next: () => StateResult) => ({
    results: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partition }) => ({ partition, ...next() })),
    })),
  })
  return {
    requiredClusterAccess: 'CLUSTER_ACTION',

    async handle(request: StateRequest<StateRequests[Name]>) {
      const { groupId, topics } = request
      if (groupId === '' || topics.some(({ partitions }) => partitions.length === 0)) return { results: [] }
      const asked = topics.flatMap(({ topicId, partitions }) => partitions.map((fields) => ({ topicId, fields })))
      const results: StateResult[] = []
      while (results.length < asked.length) {
        if (results.length > 0) await pause(services.timers, 0)
        const part = asked
          .slice(results.length, results.length + PARTITIONS_AT_ONCE)
          .map(({ topicId, fields }) =>
            services.shareCoordinator.handle(name, { groupId, topicId, partition: fields.partition }, fields),
          )
        results.push(...(await Promise.all(part)))
      }
      let place = 0
      return withResults(request, () => results[place++]!)
    },

    refuse: (request: StateRequest<StateRequests[Name]>, code: ErrorCode) =>
      withResults(request, () => stateResult(code)),
  } as const
}
