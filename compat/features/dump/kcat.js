import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

export const kcat = async (servers, ...args) =>
  (await promisify(execFile)('kcat', ['-b', servers, ...args], { encoding: 'latin1', maxBuffer: 2 ** 26 })).stdout
