import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { Transcript } from './transcript.ts'

/**
 * The folder of transcripts, each of which holds a test script and its expected output. Running with `REWRITE=1`
 * replaces the expected output with the actual output, so that the changes can be reviewed.
 */
const FOLDER = 'test/raft/transcripts'

for (const name of readdirSync(FOLDER)) {
  t.test(name, async (t) => {
    const path = join(FOLDER, name)
    const recorded = readFileSync(path, 'utf8')
    const played = Transcript.play(recorded)
    if (process.env.REWRITE) writeFileSync(path, played)
    else t.equal(played, recorded)
  })
}
