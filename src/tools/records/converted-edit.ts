// A test reads the output of a Standard Schema, and writes its input. A copy that it has edited is a mix of both.

type Fields = Readonly<Record<string, unknown>>

/** Returns text by which a change of the data can be noticed, or undefined if there is none. */
export function printOf(data: unknown): string | undefined {
  try {
    return JSON.stringify(data, (_, one) =>
      typeof one === 'bigint' ? `${one}n` : one instanceof Map || one instanceof Set ? [...one] : one,
    )
  } catch {
    return undefined
  }
}

const hasFields = (data: unknown): data is Fields =>
  Object.prototype.toString.call(data) === '[object Object]' && typeof (data as Fields).toJSON !== 'function'

/**
 * Gives each field that still has the schema's output the stored input, so that it is not converted twice.
 *
 * @param output the parsed print of what the schema has made of `input`
 * @throws TypeError if nothing tells which item of a list was edited
 */
export function inputOfEdit(edited: unknown, output: unknown, input: unknown, path: string): unknown {
  const print = printOf(output)
  if (print === printOf(input)) return edited
  if (printOf(edited) === print) return input
  if (Array.isArray(edited) && Array.isArray(output) && Array.isArray(input)) return ofList(edited, output, input, path)
  if (!(hasFields(edited) && hasFields(output) && hasFields(input))) return edited
  const fields = Object.entries(edited).map(([name, data]) => {
    const isConverted = Object.hasOwn(output, name) && Object.hasOwn(input, name)
    return [name, isConverted ? inputOfEdit(data, output[name], input[name], `${path}.${name}`) : data]
  })
  return Object.fromEntries(fields)
}

function ofList(
  edited: readonly unknown[],
  output: readonly unknown[],
  input: readonly unknown[],
  path: string,
): unknown[] {
  const [old, now] = [output.map(printOf), edited.map(printOf)]
  const kept = now.map((print, at) => (old[at] === print ? at : old.indexOf(print)))
  const gone = [...old.keys()].filter((at) => !kept.includes(at))
  const changed = kept.filter((from) => from < 0).length
  const wasConverted = (at: number): boolean => old[at] !== printOf(input[at])
  const isUnsure = changed > 0 && gone.length !== changed
  if (input.length !== output.length) return [...edited]
  if (isUnsure && gone.some(wasConverted))
    throw new TypeError(
      `${path} has items that its schema has converted, and both they and their number have changed: write the record anew, without { ...message }`,
    )
  return edited.map((item, at) => {
    const from = kept[at]! >= 0 ? kept[at] : isUnsure ? undefined : gone.shift()
    return from === undefined ? item : inputOfEdit(item, output[from], input[from], `${path}[${at}]`)
  })
}
