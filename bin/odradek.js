#!/usr/bin/env node
// CommonJS (see package.json in this folder), since Node's loader of ES modules alone takes longer than this file.
require('./load-program.js').loadProgram()
