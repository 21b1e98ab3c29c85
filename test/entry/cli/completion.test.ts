import t from 'tap'
import { runCommand } from './command.ts'

t.test('completion prints the script of the shell that it names, or else of $SHELL', async (t) => {
  const { env } = process
  t.teardown(() => void Object.assign(process, { env }))
  const marks = { bash: /complete -o/, zsh: /#compdef odradek/, fish: /complete -f|complete -c/ }
  for (const [login, ofLogin] of Object.entries(marks)) {
    process.env = { ...env, SHELL: `/bin/${login}` }
    t.match((await runCommand(['completion'])).stdout, ofLogin)
    for (const [shell, mark] of Object.entries(marks)) {
      const { stdout } = await runCommand(['completion', shell])
      t.match(stdout, mark)
      t.match(stdout, `SHELL=${shell} ZSH_NAME= odradek --get-yargs-completions`)
    }
  }
  t.match(await runCommand(['completion', 'tcsh']), { code: 1, stdout: /^$/, stderr: /bash.*zsh.*fish/ })
})
