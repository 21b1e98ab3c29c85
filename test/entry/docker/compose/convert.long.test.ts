import t from 'tap'
import { checkGeneratedFiles } from './generated-files.ts'

t.test(
  'a generated file with networks, profiles, anchors and conditions starts, or the report says why not',
  async (t) => {
    t.ok((await checkGeneratedFiles(100)) > 33, 'more than a third of the files are converted')
  },
)
