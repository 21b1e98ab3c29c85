/**
 * The error that is thrown when the simulator finds a broken invariant. `kind` is a short phrase that names the
 * invariant, without the details of this occurrence.
 */
export class Violation extends Error {
  override name = 'Violation'
  readonly kind: string

  constructor(kind: string, message: string) {
    super(message)
    this.kind = kind
  }
}

/** Asserts an invariant: throws a Violation of the given kind if `holds` is false. */
export function must(holds: boolean, kind: string, what: () => string): asserts holds {
  if (!holds) throw new Violation(kind, what())
}
