import { createRequire } from 'node:module'
import { test, vi } from 'vitest'

const scenarios = createRequire(import.meta.url)('./scenarios.cjs')
const fakes = { install: (now) => vi.useFakeTimers({ now }), runAll: vi.runAllTimersAsync, restore: vi.useRealTimers }
scenarios((title, run) => test(title, run, 60_000), fakes, scenarios.loadAnew)
