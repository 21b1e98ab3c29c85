import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT, run } from '../../node/broker-process.ts'
import { expect } from '../content.ts'
import { ODRADEK, type SoakNode } from '../nodes.ts'
import { say } from '../outcome.ts'
import type { DamagedCluster } from './damaged-cluster.ts'

/**
 * Runs the code blocks below a heading of docs/recovery.md, and returns what their commands have printed. A comment
 * in each block says where it runs, and `places` has the nodes for each comment.
 */
export async function followManual(
  cluster: DamagedCluster,
  heading: string,
  places: Readonly<Record<string, readonly SoakNode[]>>,
): Promise<string[]> {
  const page = readFileSync(join(ROOT, 'docs/recovery.md'), 'utf8')
  const section = page.split(`# ${heading}\n`)[1]?.split('\n## ')[0] ?? ''
  const steps = [...section.matchAll(/^```sh\n# (.*?)\n```/gms)]
  expect(steps.length > 0, () => `docs/recovery.md has no commands below "${heading}"`)
  const printed: string[] = []
  for (const [, step = ''] of steps) {
    const [place = '', ...commands] = step.split(/(?: &&)?\n */)
    expect(place in places, () => `docs/recovery.md has an unknown step: ${place}`)
    for (const node of places[place]!) for (const command of commands) printed.push(await runOn(cluster, node, command))
    await cluster.ready()
  }
  return printed
}

async function runOn(cluster: DamagedCluster, node: SoakNode, command: string): Promise<string> {
  say(`node ${node.id}: ${command}`)
  const placeholders: Record<string, string> = { 'server.properties': node.file, CLUSTER_ID: cluster.id }
  const [program, ...args] = command.split(' ').map((word) => placeholders[word] ?? word)
  if (command === 'systemctl start odradek') {
    cluster.launch([node], ODRADEK)
    return ''
  }
  expect(program === 'odradek', () => `${command} is not a command of Odradek`)
  const { code, stdout, stderr } = await run(args)
  expect(code === 0, () => `${command} exited with ${code}: ${stdout}${stderr}`)
  return stdout
}
