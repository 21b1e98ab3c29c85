#!/usr/bin/env node
// CommonJS (see package.json in this folder), since Node's loader of ES modules alone takes longer than this file.
const { refusal } = require('./node-version.js')

if (refusal === undefined) require('./load-program.js').loadProgram()
else {
  console.error(refusal)
  process.exitCode = 1
}
