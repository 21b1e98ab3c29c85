import { MIB } from '../../../base/byte-size.ts'
import type { TlsClient } from '../../../base/network.ts'
import { anonymousBytes, processMemory } from '../../../base/system/memory.ts'
import { Thread } from '../../../base/system/thread.ts'
import { systemTimers } from '../../../base/system/time.ts'
import type { Timer } from '../../../base/time.ts'
import { HttpError, type Reply } from '../../../http/routes.ts'
import type { SchemaLookup } from '../../../registry/records/lookup.ts'
import type { StatedFormats } from '../../records/stated-formats.ts'
import type { OwnListener } from '../own-target.ts'
import type { RouteRequest, SchemaQuestion, ThreadData, ToThread } from './messages.ts'

/** The free memory that the thread must leave to the broker, and what it needs besides for its start. */
const ROOM_BYTES = { running: 8 * MIB, start: 16 * MIB }
/** With less room than this, the memory may run out before a check at the usual interval. */
const TIGHT_BYTES = 48 * MIB
const ROOM_CHECK_MS = { usual: 1000, tight: 25, resting: 250 }
/** A process rests when this many checks in a row have found that its memory has hardly grown. */
const CHECKS_TO_REST = 40
const CALM_BYTES = 256 * 1024

export interface RouteThreadOptions {
  readonly listener: OwnListener
  readonly tls: TlsClient | undefined
  /** Gives access to the schema registry of a running node. Omit this option if the nodes have no schema registry. */
  readonly schemas?: (() => SchemaLookup) | undefined
  readonly formats: StatedFormats
  metadataVersion(): number
}

/**
 * Runs the console's expensive routes on a worker thread, so that listing thousands of topics or searching records does
 * not delay a broker's clients. The thread starts at once, so that the first page need not wait for it. If the thread
 * fails, the next request starts a new thread. It also ends when the node needs its memory (ADR 37).
 */
export class RouteThread {
  readonly #options: RouteThreadOptions
  readonly #thread: Thread<ToThread, Reply>
  #check: Timer | undefined
  #isClosed = false
  #hasGivenWay = false
  #calm = { checks: 0, bytes: 0 }

  /** Starts the worker thread. Throws an ExpectedError if the thread's script has not been built. */
  constructor(options: RouteThreadOptions) {
    this.#options = options
    const { listener, tls, schemas, formats } = options
    const data: ThreadData = {
      listener,
      hasTls: tls !== undefined,
      hasRegistry: schemas !== undefined,
      formats,
      memoryBytes: processMemory().household.bytes,
    }
    const answer = ({ method, args }: SchemaQuestion) => {
      const lookup = schemas!()
      return Reflect.apply(lookup[method], lookup, args)
    }
    this.#thread = new Thread({ name: 'console', unbundled: 'tools/console/thread/main.ts', data, answer })
    this.#thread.start()
    this.#watchRoom()
  }

  /**
   * Runs a route on the thread, and resolves with the route's reply, even if that reply reports an error. Rejects if
   * the thread ends before it replies.
   */
  async run(request: RouteRequest): Promise<Reply> {
    if (this.#isClosed) throw closed()
    this.#maybeGiveWay()
    if (this.#hasGivenWay) throw displaced()
    this.#calm.checks = 0
    this.#watchRoom()
    const { tls, metadataVersion } = this.#options
    return this.#thread.call({
      ...request,
      tls: tls && { context: tls.context(), checksHostName: tls.checksHostName },
      metadataVersion: metadataVersion(),
    })
  }

  close(): Promise<void> {
    this.#isClosed = true
    this.#check?.cancel()
    return this.#thread.end(closed())
  }

  #watchRoom(): void {
    this.#check?.cancel()
    const memory = processMemory()
    const isTight =
      !this.#hasGivenWay && (memory.hasBorrowedFromFeatures || memory.displaces(TIGHT_BYTES, anonymousBytes))
    if (isTight) this.#maybeGiveWay()
    const pace = !isTight ? 'usual' : memory.hasBorrowedFromFeatures || !this.#isResting() ? 'tight' : 'resting'
    this.#check = systemTimers.after(ROOM_CHECK_MS[pace], () => this.#watchRoom())
  }

  #isResting(): boolean {
    const bytes = anonymousBytes() ?? 0
    this.#calm = { checks: bytes > this.#calm.bytes + CALM_BYTES ? 0 : this.#calm.checks + 1, bytes }
    return this.#calm.checks >= CHECKS_TO_REST
  }

  #maybeGiveWay(): void {
    const neededBytes = ROOM_BYTES.running + (this.#hasGivenWay ? ROOM_BYTES.start : 0)
    this.#hasGivenWay = processMemory().displaces(neededBytes, anonymousBytes)
    if (this.#hasGivenWay) void this.#thread.end(displaced())
  }
}

const closed = (): HttpError => new HttpError(503, 'The console has closed.')
const displaced = (): HttpError => new HttpError(503, processMemory().displacementOf('this page'))
