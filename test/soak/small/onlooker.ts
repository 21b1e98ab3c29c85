import { freePortRow } from '../../ports.ts'
import { expect } from '../content.ts'
import { until } from '../waiting.ts'
import { upTo } from './small-node.ts'

const PAGES = ['topics', 'groups', 'flow', 'findings']

/** Uses the console, the schema registry and the metrics of one node. */
export class Onlooker {
  readonly #port: number
  #schemas = 0

  private constructor(firstPort: number) {
    this.#port = firstPort
  }

  static async create(): Promise<Onlooker> {
    return new Onlooker(await freePortRow(3))
  }

  get flags(): string[] {
    return ['--console', '--metrics', '--schema-registry'].flatMap((flag, at) => [flag, `${this.#port + at}`])
  }

  /**
   * Opens the pages beside two scrapes and a new schema, and returns the paths that were refused for lack of memory.
   * @throws if one of them fails otherwise
   */
  async look(): Promise<string[]> {
    const refused: string[] = []
    const inTurn = async (at: number, paths: readonly string[]) => {
      for (const path of paths) {
        const response = await fetch(`http://127.0.0.1:${this.#port + at}/${path}`)
        const text = await response.text()
        if (response.status === 503 && text.includes('This node has no memory for')) refused.push(path)
        else expect(response.ok, () => `/${path}: ${text}`)
      }
    }
    await Promise.all([
      inTurn(
        0,
        PAGES.map((page) => `api/${page}`),
      ),
      inTurn(1, ['metrics', 'metrics']),
      this.register(),
    ])
    return refused
  }

  register(fieldCount = 0): Promise<Response> {
    const name = `Order${this.#schemas++}`
    const fields = upTo(fieldCount).map((at) => ({ name: `field${at}`, type: 'long', default: 0 }))
    const body = JSON.stringify({ schema: JSON.stringify({ type: 'record', name, fields }) })
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    const post = () => fetch(`http://127.0.0.1:${this.#port + 2}/subjects/${name}/versions`, init)
    return until(30_000, 'the registry took no schema', post, ({ ok }) => ok)
  }
}
