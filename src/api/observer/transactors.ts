import type { OffsetFetchRequest } from '../../../protocol/api/09-offset-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { TransactorEvidence } from '../../../protocol/observations.ts'
import { BoundedMap, MAX_TEXT } from '../../base/bounded.ts'
import type { ClientConnection } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'
import type { Presence } from '../../clients/presence.ts'
import type { Exchange, Facts, Link } from '../witness/facts.ts'
import type { Rights } from '../witness/failure.ts'

const MAX_PRODUCERS = 1000
/** franz-go closes a connection that is idle for 20 s or more, also within a transaction. */
const FRANZ_GO_IDLE_MS = 15_000

interface Transactor {
  clientId: string
  lastMs: number
  goneMs?: number | undefined
  /** The group whose offsets its transaction holds. */
  groupId?: string | undefined
  isAwaited?: boolean
}

/** Follows the connections of transactional producers, so that a transaction without its producer can be told. */
export class Transactors implements Facts {
  readonly #clock: Clock
  readonly #isOn: () => boolean
  readonly #byId = new BoundedMap<string, Transactor>(MAX_PRODUCERS)
  readonly #connected: Presence<ClientConnection>
  readonly close: () => void

  constructor(clock: Clock, isOn: () => boolean, connected: Presence<ClientConnection>) {
    this.#clock = clock
    this.#isOn = isOn
    this.#connected = connected
    this.close = connected.onAbsent((id, last) => this.#absent(id, last))
  }

  answered(link: Link, { incoming, request, error }: Exchange): void {
    const { apiKey } = incoming.header
    if (apiKey === API_KEY.OFFSET_FETCH && error === ErrorCode.UNSTABLE_OFFSET_COMMIT)
      this.#awaited(request as OffsetFetchRequest)
    const { transactionalId: id, groupId } = (request ?? {}) as { transactionalId?: string | null; groupId?: string }
    if (!id || error !== ErrorCode.NONE || id.length > MAX_TEXT || link.isTool || !this.#isOn()) return
    const known = { ...this.#byId.get(id), clientId: link.clientId, lastMs: this.#clock.wallMs(), goneMs: undefined }
    this.#byId.set(id, known)
    if (link.connection.isOpen === false && !this.#connected.has(id)) this.#absent(id, link.connection)
    if (apiKey === API_KEY.END_TXN || apiKey === API_KEY.INIT_PRODUCER_ID) holdOffsets(known, undefined)
    if (apiKey === API_KEY.TXN_OFFSET_COMMIT && groupId!.length <= MAX_TEXT) holdOffsets(known, groupId)
  }

  evidence(may: Rights): TransactorEvidence[] {
    return [...this.#byId].flatMap(([transactionalId, { clientId, goneMs, groupId, isAwaited }]) => {
      const waitingGroupId = isAwaited && may.group(groupId!) ? groupId : undefined
      const one = {
        transactionalId,
        clientId,
        isConnected: this.#connected.has(transactionalId),
        goneMs,
        waitingGroupId,
      }
      return may.transactionalId(transactionalId) ? one : []
    })
  }

  clear(): void {
    this.#byId.clear()
  }

  #absent(id: string, { isEndedByClient, library }: ClientConnection): void {
    const known = this.#byId.get(id)
    const nowMs = this.#clock.wallMs()
    if (known === undefined || !isEndedByClient) return
    if (library !== 'franz-go' || nowMs - known.lastMs < FRANZ_GO_IDLE_MS) known.goneMs = nowMs
  }

  #awaited({ groupId, groups }: OffsetFetchRequest): void {
    const asked = new Set([groupId, ...groups.map((group) => group.groupId)])
    for (const known of this.#byId.values()) known.isAwaited ||= known.groupId !== undefined && asked.has(known.groupId)
  }
}

const holdOffsets = (known: Transactor, groupId: string | undefined) =>
  Object.assign(known, { groupId, isAwaited: false })
