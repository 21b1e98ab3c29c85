/**
 * ListTransactions: v0-2
 *
 * Behavior:
 * - Returns the transactional ids that this broker coordinates and the client may describe. All filters must match.
 * - An unknown state name in the filter matches nothing, and the response lists it as unknown.
 *
 * Version notes:
 * - v1 filters by how long a transaction has been open (KIP-994). v2 filters by a regular expression that must match
 *   the whole transactional id (KIP-1152). An empty expression matches every transactional id.
 */
import { ListTransactionsRequest, ListTransactionsResponse } from '../../protocol/api/66-list-transactions.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { compilePattern } from '../base/patterns/pattern.ts'
import { Slices } from '../base/scheduling/slices.ts'
import type { TransactionStateName } from '../coordinator/transaction/ports.ts'
import { rightTo } from './authorize.ts'
import { handlerFor, type RequestContext } from './handler.ts'
import type { Services } from './services.ts'

const STATES: Readonly<Record<TransactionStateName, true>> = {
  Empty: true,
  Ongoing: true,
  PrepareCommit: true,
  PrepareAbort: true,
  CompleteCommit: true,
  CompleteAbort: true,
  PrepareEpochFence: true,
  Dead: true,
}

export const listTransactions = (services: Services) =>
  handlerFor(ListTransactionsRequest, ListTransactionsResponse, {
    versions: [0, 2],
    requiredClusterAccess: 'per resource',
    async handle(request, context) {
      const listed = services.transactions.list({
        states: request.stateFilters,
        producerIds: request.producerIdFilters.map(Number),
        openForMs: request.durationFilter,
      })
      if (typeof listed === 'number') throw new ProtocolError(listed)
      const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TRANSACTIONAL_ID')
      const visible = listed.filter(({ transactionalId }) => mayDescribe(transactionalId))
      const { transactionalIdPattern: pattern } = request
      const found = pattern ? await matching(services, context, pattern, visible) : visible
      return {
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        unknownStateFilters: request.stateFilters.filter((state) => !Object.hasOwn(STATES, state)),
        transactionStates: found.map(({ transactionalId, producerId, state }) => ({
          transactionalId,
          producerId: BigInt(producerId),
          transactionState: state,
        })),
      }
    },
    refuse: (_request, errorCode) => ({
      throttleTimeMs: 0,
      errorCode,
      unknownStateFilters: [],
      transactionStates: [],
    }),
  })

async function matching<T extends { transactionalId: string }>(
  services: Services,
  { connection }: RequestContext,
  pattern: string,
  all: readonly T[],
) {
  const matches = compilePattern(pattern)
  const slices = new Slices(services)
  const found: T[] = []
  for (const one of all) {
    if (matches(one.transactionalId)) found.push(one)
    if (slices.isOver) await slices.giveWay(connection, ListTransactionsRequest.key)
  }
  return found
}
