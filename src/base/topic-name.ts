/** The name of a topic, or the result of `defineTopic`. */
export type TopicName = string | { readonly name: string }

const nameIn = (given: unknown): unknown => {
  const name = typeof given === 'object' ? (given as { name?: unknown } | null)?.name : undefined
  return typeof name === 'string' ? name : given
}

/** Anything else is returned as it is, for the caller to refuse. */
export const nameOfTopic = (topic: TopicName): string => nameIn(topic) as string

const FIELDS = ['topic', 'topics', 'ignoreTopics']

/** Options whose topics are all names. */
export type Named<Options> = {
  [Field in keyof Options]: Field extends 'topic'
    ? Exclude<Options[Field], object>
    : Field extends 'topics' | 'ignoreTopics'
      ? readonly string[] | Extract<Options[Field], undefined>
      : Options[Field]
}

/** Replaces the definitions among a control's options with their names. */
export function withTopicNames<Options>(options: Options): Named<Options> {
  const given = options as Record<string, unknown> | null | undefined
  const named = FIELDS.flatMap((field) => {
    const value = given?.[field]
    return typeof value === 'object' ? [[field, Array.isArray(value) ? value.map(nameIn) : nameIn(value)]] : []
  })
  return (named.length === 0 ? options : { ...given, ...Object.fromEntries(named) }) as Named<Options>
}
