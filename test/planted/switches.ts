// The source calls these functions at the places of drawn bugs. So one process can try all bugs without a new build.

export const switches = {
  /** The name of the bug that is switched on. */
  active: undefined as string | undefined,
  /** The bugs that would have made a difference at their place. Only a test that reaches a bug can catch it. */
  reached: new Set<string>(),
}

export function strikes(bug: string): boolean {
  switches.reached.add(bug)
  return switches.active === bug
}

export function condition(bug: string, value: unknown, fixed: boolean): boolean {
  return Boolean(value) === fixed || strikes(bug) ? fixed : !fixed
}

/** The bug replaces a side of `&&` or `||` by the value that leaves the decision to the other side. */
export function side(bug: string, value: unknown, neutral: boolean): unknown {
  return Boolean(value) !== neutral && strikes(bug) ? neutral : value
}

/** The bug turns `<` into `<=`, `>=` into `>`, and so on. */
export function comparison(bug: string, left: number, operator: string, right: number): boolean {
  if (left <= right && left >= right) return operator.endsWith('=') !== strikes(bug)
  return operator.startsWith('<') ? left < right : left > right
}
