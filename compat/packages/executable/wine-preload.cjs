const { PassThrough } = require('node:stream')
require('../platforms/wine-sockets.cjs')

// under-wine.sh can give the program no open pipe, and --owned would stop at the end of its empty input.
Object.defineProperty(process, 'stdin', { value: new PassThrough() })
