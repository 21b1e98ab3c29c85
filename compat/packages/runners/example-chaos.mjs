// Runs the script `chaos` of examples/orders, shortened to 20 seconds, and asserts that the run finds nothing.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'))
const script = scripts.chaos.replace('odradek chaos', 'node_modules/.bin/odradek chaos --seed 1 --for 20s --json')
const { status, stdout, stderr } = spawnSync(script, { shell: true, encoding: 'utf8', maxBuffer: 2 ** 26 })
assert.equal(status, 0, stdout + stderr.slice(-3000))
assert.match(JSON.parse(stdout).text, /^Checked: .* of orders, .*: [1-9]\d* in invoices, [1-9]\d* in orders.dlq\.$/m)
