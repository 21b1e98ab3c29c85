/** One of `Names` if the compiler knows the text. A value of the type `string` passes, and is checked at run time. */
export type CheckedName<Given extends string, Names extends string> = string extends Given
  ? Given
  : Given extends Names
    ? Given
    : Names
