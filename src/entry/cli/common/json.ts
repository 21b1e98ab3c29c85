export const jsonOption = { json: { type: 'boolean', default: false, describe: 'print JSON' } } as const

/** An int64 such as a producer id becomes a number, or a string if a number would round it. */
const exact = (_: string, value: unknown): unknown =>
  typeof value !== 'bigint' ? value : Number.isSafeInteger(Number(value)) ? Number(value) : String(value)

export const jsonLine = (value: unknown): string => `${JSON.stringify(value, exact)}\n`
