// Runs a small kafkajs test twice, and prints the duration of each run. Usage: `node small-test.js defaults|tuned
// [KFAKE]`. KFAKE is the path of a program that runs franz-go's fake broker. If KFAKE is omitted, the test starts
// Odradek with `startBroker`, and the duration of the first run includes loading the Odradek package.
// ODRADEK_LIBRARY names the dist/index.cjs of another build.
import { createRequire } from 'node:module'
import type * as Odradek from '../../src/index.ts'
import { type TestBroker, timeOfTest } from '../small-scenario.ts'
import { startKfake } from './kfake.ts'

const [variant, kfake] = process.argv.slice(2)
const isTuned = variant === 'tuned'

async function start(): Promise<TestBroker> {
  if (kfake !== undefined) return startKfake(kfake)
  const { startBroker }: typeof Odradek = createRequire(import.meta.url)(
    process.env.ODRADEK_LIBRARY ?? '../../dist/index.cjs',
  )
  const { bootstrapServers, stop } = await startBroker()
  return { address: bootstrapServers, stop }
}

process.stdout.write(JSON.stringify([await timeOfTest(start, isTuned), await timeOfTest(start, isTuned)]))
