import type { Operation } from '../../security/authorizer.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import type { Rights } from '../witness/failure.ts'

export interface Caller {
  readonly services: Services
  readonly context: RequestContext
  /** An answer names only what these allow. */
  readonly may: Rights
}

/** One request inside DescribeConfigs. */
export interface Extension<Answer, Argument = unknown> {
  /** The operation on the cluster that the caller needs, besides the DESCRIBE_CONFIGS of any broker resource. */
  readonly right: Operation
  /** Set if the answer changes something or asks other nodes. A request with several resources then gets none. */
  readonly onlyAlone?: true
  /** Returns undefined for a malformed argument. */
  decode(text: string): Argument | undefined
  /** Returns undefined if this node does not serve the request. */
  answer(argument: Argument, caller: Caller): Answer | Promise<Answer> | undefined
}

/** Checks that the decoder and the answer of a row agree on the type of the argument. */
export const extension = <Answer, Argument>(row: Extension<Answer, Argument>): Extension<Answer> => row

export const anyText = (text: string): string => text
