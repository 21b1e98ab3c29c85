// Loads the web console on demand. If no console is configured, the broker loads no other file of this folder.
import type { openNodeConsole } from './node-console.ts'

export interface OpenConsole {
  readonly url: string
  close(): Promise<void>
}

/** Starts the web console if odradek.console.listener is set. */
export async function maybeOpenConsole(...args: Parameters<typeof openNodeConsole>): Promise<OpenConsole | undefined> {
  if (args[0]['odradek.console.listener'] === null) return undefined
  return (await import('./node-console.ts')).openNodeConsole(...args)
}
