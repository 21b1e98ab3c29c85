import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../../node/broker-process.ts'
import { expect } from '../content.ts'

type Language = 'sh' | 'diff' | 'properties'

const textOf = (page: string): string => readFileSync(join(ROOT, 'docs', page), 'utf8')

export const shellBlocks = (): string[][] =>
  Array.from(textOf('changes.md').matchAll(/^```sh\n(.*?)\n```/gms), ([, text]) => text!.split('\n'))

export const stoppingBlocks = (): string[][] =>
  shellBlocks().filter((block) => /systemctl (stop|restart)/.test(block.join()))

/** Hands out the code blocks below one heading of the manual, in their order. */
export class Section {
  readonly #heading: string
  readonly #blocks: RegExpExecArray[]

  constructor(heading: string, page = 'changes.md') {
    const text = textOf(page).split(`# ${heading}\n`)[1] ?? ''
    this.#heading = heading
    // A line with a single # is a comment in a block.
    this.#blocks = [...text.split(/^##+ /m)[0]!.matchAll(/^```(\w+)\n(.*?)\n```/gms)]
  }

  /** Returns the lines of the next block. */
  next(language: Language): string[] {
    const [, found, text = ''] = this.#blocks.shift() ?? []
    expect(found === language, () => `"${this.#heading}" has no ${language} block at this step`)
    return text.split('\n')
  }

  end(): void {
    expect(this.#blocks.length === 0, () => `"${this.#heading}" has a block that was not run`)
  }
}
