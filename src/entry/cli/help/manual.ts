import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

/** The commands that have a page of their own. command-line.md explains the others. */
const PAGES: Readonly<Record<string, string>> = {
  '': 'README.md',
  start: 'configuration.md',
  control: 'test-api.md',
  chaos: 'chaos.md',
  compose: 'docker.md',
  doctor: 'watch.md',
  watch: 'watch.md',
  trace: 'watch.md',
  console: 'console.md',
  schemas: 'schema-registry.md',
  dump: 'dump.md',
  cluster: 'changes.md',
  quorum: 'changes.md',
  reassign: 'changes.md',
  users: 'security.md',
  acls: 'security.md',
  quotas: 'security.md',
  storage: 'recovery.md',
  scrub: 'recovery.md',
}
/** The package's root, as seen from the bundle and from this file. */
const ROOTS = ['../..', '../../../..']

/** Returns the line of the help that names the page of a command. Only the npm package has the manual on disk. */
export function manualLine(command: string): string {
  const page = `docs/${PAGES[command] ?? 'command-line.md'}`
  const path = ROOTS.map((root) => fileURLToPath(new URL(`${root}/${page}`, import.meta.url))).find(existsSync)
  return `Manual: ${path ?? `${page} in the npm package odradek`}`
}
