import { appendFileSync } from 'node:fs'
import type { RequestHeader } from '../base/request.ts'

const file = process.env.ODRADEK_SENT_VERSIONS
const noted = new Set<string>()

/**
 * Appends each API key and version that this process receives to the file ODRADEK_SENT_VERSIONS, once and at once, since
 * tests kill their brokers. docs/served-apis.md is written from these files. Undefined without the variable.
 */
export const noteVersion = file
  ? ({ apiKey, apiVersion }: RequestHeader): void => {
      const line = `${apiKey} ${apiVersion}\n`
      if (!noted.has(line)) appendFileSync(file, line)
      noted.add(line)
    }
  : undefined
