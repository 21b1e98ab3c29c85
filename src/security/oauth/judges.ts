import type { KeySourcePorts } from './key-source.ts'
import type { AcceptedTokens } from './settings.ts'
import type { TokenJudge } from './token-judge.ts'
import { unsecuredJudge } from './unsecured.ts'

/** Returns the judge of a listener. The library that verifies signatures is loaded at the first login. */
export function judgeOf(tokens: AcceptedTokens, ports: KeySourcePorts): TokenJudge {
  if (tokens.kind === 'judged') return tokens.judge
  if (tokens.kind === 'unsecured') return unsecuredJudge(tokens.options, ports.clock)
  let loading: Promise<TokenJudge> | undefined
  return async (token, login) => {
    loading ??= import('./signed.ts').then(({ signedJudge }) => signedJudge(tokens, ports))
    return (await loading)(token, login)
  }
}
