// Finds the schema registry subjects of a topic. It assumes the default subject names of Confluent's serializers,
// TOPIC-key and TOPIC-value.
import { link } from '../address.ts'
import { type Loaded, useAbout, useLoad } from '../api.ts'

const NO_REGISTRY: Loaded<string[]> = { data: [] }

export const subjectOf = (topic: string, part: 'key' | 'value'): string => `${topic}-${part}`

export const topicOfSubject = (subject: string): string | undefined => /^([\w.-]+)-(?:key|value)$/.exec(subject)?.[1]

/** Loads the names of all subjects. Without a schema registry the list is empty. */
export function useSubjects(): Loaded<string[]> {
  const { hasRegistry } = useAbout()
  const loaded = useLoad<string[]>(hasRegistry ? 'subjects' : null, { once: true })
  return hasRegistry ? loaded : NO_REGISTRY
}

/**
 * Returns links to the schema registry subjects for a topic's keys and values, or undefined if the topic has no
 * subjects.
 */
export function useSubjectLinks(topic: string) {
  const { data = [] } = useSubjects()
  const parts = (['key', 'value'] as const).filter((part) => data.includes(subjectOf(topic, part)))
  if (parts.length === 0) return undefined
  return (
    <span class="subjects">
      {parts.map((part) => (
        <a key={part} href={link('subject', { name: subjectOf(topic, part) })} title={subjectOf(topic, part)}>
          {part}
        </a>
      ))}
    </span>
  )
}
