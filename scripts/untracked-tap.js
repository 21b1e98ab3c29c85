// Loads tap without its async hook. The hook tracks every promise, which slows simulated clusters down, only to tell
// which test an uncaught error belongs to. test-files.js fails the running file for such an error.
import asyncHooks from 'node:async_hooks'
import { syncBuiltinESMExports } from 'node:module'

function use(createHook) {
  asyncHooks.createHook = createHook
  syncBuiltinESMExports()
}

const { createHook } = asyncHooks
use(() => ({ enable() {}, disable() {} }))
export const t = (await import('tap')).default
use(createHook)
