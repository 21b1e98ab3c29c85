// How a broker tells the tools of a request that the ACLs have denied.

/** Operations and types of resources are spelled as in the protocol's tables, such as DESCRIBE_CONFIGS. */
export interface Denial {
  /** Such as `User:alice`. */
  readonly principal: string
  readonly host: string
  readonly operation: string
  readonly resourceType: string
  /** Missing if neither the request nor the response names the resource. */
  readonly name?: string | undefined
  /** The Deny rule that decides. It is `hidden` from a user who may not list the ACLs. */
  readonly rule?: DenyRule | 'hidden' | undefined
  /** Set if this broker's own ACLs do not explain the denial, as when the controller has decided otherwise. */
  readonly isUnconfirmed?: true | undefined
  /** Set if the ACLs have changed since, and allow the request. */
  readonly isLifted?: true | undefined
}

export interface DenyRule {
  readonly principal: string
  readonly host: string
  readonly operation: string
  readonly name: string
  readonly isPrefix: boolean
}

export const isDenialError = (error: string): boolean => error.endsWith('_AUTHORIZATION_FAILED')

/** Returns what tells one denial of a client from another. */
export const denialKey = (denial: Denial | undefined): string | undefined =>
  denial && JSON.stringify([denial.principal, denial.operation, denial.resourceType, denial.name])

/** Returns whether the denied request would have changed nothing. */
export const isLook = (api: string, { operation }: Denial): boolean =>
  operation.startsWith('DESCRIBE') || (operation === 'READ' && (api === 'Fetch' || api === 'DescribeProducers'))
