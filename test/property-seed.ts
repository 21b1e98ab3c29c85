/** The seed of all properties, so that a run can be repeated. The test runner passes it to fast-check. */
export const PROPERTY_SEED = Number(process.env.PROPERTY_SEED ?? 1)

/** Returns the seeds for a property that draws its cases without fast-check. */
export const seedsFor = (cases: number): number[] => Array.from({ length: cases }, (_, index) => PROPERTY_SEED + index)
