import { appendFileSync } from 'node:fs'
import type { RequestHeader } from '../base/request.ts'

const file = process.env.ODRADEK_SENT_VERSIONS
const noted = new Set<string>()

/**
 * A function that records which API versions clients send, or undefined if ODRADEK_SENT_VERSIONS is not set. That
 * environment variable names a file, which `npm run docs -- --sent` reads. The function appends each new pair of API
 * key and version to the file. The write is synchronous, so that no line is lost when a test kills its broker.
 */
export const noteVersion = file
  ? ({ apiKey, apiVersion }: RequestHeader): void => {
      const line = `${apiKey} ${apiVersion}\n`
      if (!noted.has(line)) appendFileSync(file, line)
      noted.add(line)
    }
  : undefined
