import type { Survey } from './survey.ts'

/** Words a setting for a client's library. If that is in doubt, it names both the usual setting and that of kafkajs. */
export function settingFor({ clients }: Survey, clientId: string | undefined, usual: string, kafkajs: string): string {
  const libraries = new Set(clients.flatMap((client) => (client.clientId === clientId && client.library) || []))
  if (libraries.size !== 1) return `${usual} (kafkajs: ${kafkajs})`
  return libraries.has('kafkajs') ? kafkajs : usual
}
