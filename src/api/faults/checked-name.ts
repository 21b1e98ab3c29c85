/**
 * Causes a type error if `Given` is a string literal that is not among `Names`. A plain `string` is accepted, and is
 * checked at run time.
 */
export type CheckedName<Given extends string, Names extends string> = string extends Given
  ? Given
  : Given extends Names
    ? Given
    : Names
