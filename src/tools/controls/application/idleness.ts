// Asks services whether they are idle: they may have work that no commit shows, such as the rows of an outbox.
import { ExpectedError } from '../../../../protocol/expected-error.ts'

/** A running service that has the option `idle`. */
export interface IdleService {
  readonly name: string
  readonly groupIds: readonly string[]
  /** Must return true or false, or a promise of that, within this time. */
  ask(withinMs: number): unknown
}

export interface Idleness {
  /** Whether each service has the option, so that no quiet time needs to guess the end of its work. */
  readonly isComplete: boolean
  services(): readonly IdleService[]
}

export const NO_IDLENESS: Idleness = { isComplete: false, services: () => [] }

class IdleFailure extends ExpectedError {}

export const notIdleText = ({ name }: IdleService): string => `service ${name} says that it is not idle`

export const unansweredText = ({ name }: IdleService): string => `the idle of service ${name} has not answered`

export async function isIdle(service: IdleService, withinMs: number): Promise<boolean> {
  const subject = `the idle of service ${service.name}`
  const answer = await Promise.try(() => service.ask(withinMs)).catch((cause) => {
    throw new IdleFailure(`${subject} has failed: ${cause?.message || cause}`, { cause })
  })
  if (typeof answer === 'boolean') return answer
  // A forgotten `return`, or the number of rows that are left, would end each wait at the wrong moment.
  throw new IdleFailure(`${subject} must return true or false, got ${answer}`)
}
