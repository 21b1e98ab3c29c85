import t from 'tap'
import { runCommand } from './command.ts'

t.test('a repeated, negated or empty option is refused with an error that names it', async (t) => {
  const refusals: [words: string[], message: string][] = [
    [['-d', 'a', '-d', 'b'], '--data-dir is given more than once'],
    [['--port', '0', '--port', '0'], '--port is given more than once'],
    [['--no-topic'], '--no-topic is not an option'],
    [['--no-set'], '--no-set is not an option'],
    [['--data-dir', ''], '--data-dir is empty'],
    [['--data-dir'], '--data-dir is empty'],
  ]
  for (const [words, message] of refusals) t.match(await runCommand(words), { code: 1, stderr: `odradek: ${message}` })
})
