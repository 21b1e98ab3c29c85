export interface Box {
  readonly key: string
  /** `empty` stands for the empty topics of the group `name`. */
  readonly kind: 'client' | 'topic' | 'group' | 'empty'
  /** The id that the box links to. */
  readonly name: string
  readonly label: string
  /** The client that is drawn inside a group. */
  readonly clientId?: string | undefined
  /** The empty topics. */
  readonly topics?: readonly string[]
}

export const boxKey = (kind: Box['kind'], name: string): string => `${kind} ${name}`
