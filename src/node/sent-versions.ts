import { appendFileSync } from 'node:fs'
import type { RequestHeader } from '../base/request.ts'

const file = process.env.ODRADEK_SENT_VERSIONS
const noted = new Set<string>()

/**
 * Records which API versions are used by clients, as input for `npm run docs -- --sent`. To enable recording, set
 * ODRADEK_SENT_VERSIONS to the path of the output file. The file is written synchronously, so that nothing is lost when
 * a test kills its broker.
 */
export const noteVersion = file
  ? ({ apiKey, apiVersion }: RequestHeader): void => {
      const line = `${apiKey} ${apiVersion}\n`
      if (!noted.has(line)) appendFileSync(file, line)
      noted.add(line)
    }
  : undefined
