import { appendFileSync } from 'node:fs'
import type { RequestHeader } from '../base/request.ts'

const file = process.env.ODRADEK_SENT_VERSIONS
const noted = new Set<string>()

/**
 * A function that records which API versions clients send, or undefined if ODRADEK_SENT_VERSIONS is not set. It appends
 * each new pair of API key and version to the file that this variable names. It writes synchronously, because tests
 * kill their brokers. `npm run docs -- --sent` reads these files.
 */
export const noteVersion = file
  ? ({ apiKey, apiVersion }: RequestHeader): void => {
      const line = `${apiKey} ${apiVersion}\n`
      if (!noted.has(line)) appendFileSync(file, line)
      noted.add(line)
    }
  : undefined
