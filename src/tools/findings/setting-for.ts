import type { Survey } from './survey.ts'

/** Returns the library of the clients with this id, or undefined if that is in doubt. */
export function libraryOf({ clients }: Survey, clientId: string | undefined): string | undefined {
  const [library, other] = new Set(clients.flatMap((client) => (client.clientId === clientId && client.library) || []))
  return other === undefined ? library : undefined
}

/** Words a setting for a client's library. If that is in doubt, it names both the usual setting and that of kafkajs. */
export function settingFor(survey: Survey, clientId: string | undefined, usual: string, kafkajs: string): string {
  const library = libraryOf(survey, clientId)
  if (library === undefined) return `${usual} (kafkajs: ${kafkajs})`
  return library === 'kafkajs' ? kafkajs : usual
}
