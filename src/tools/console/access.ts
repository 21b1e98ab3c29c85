import { allOf, basicLogin, bearerToken, type Login, localHost, loginOf, sameOrigin } from '../../http/guards.ts'
import { type Guard, HttpError, type HttpRequest } from '../../http/routes.ts'
import { ACL_CODES } from '../../metadata/acls.ts'
import type { Client } from '../client/client.ts'
import { clusterOperations } from '../client/cluster-info.ts'
import { LOGGED_OUT } from './logged-out.ts'
import { passwordGuard } from './password-guard.ts'
import { type NodeImages, rightsOf } from './rights.ts'
import { isOverloaded, isWrongLogin, keyOf, Sessions, type Target } from './sessions.ts'

const REALM = 'Odradek console'
const MAX_OPERATORS = 100
const LOCAL_ONLY = 'A console without a login answers only to localhost. For other names, set odradek.console.password.'
const NEEDS_TOKEN =
  'This console needs its token. Open the URL that odradek console has printed, or send the header "Authorization: Bearer TOKEN".'

const isLoggedOut = ({ user, password }: Login): boolean => user === LOGGED_OUT.user && password === LOGGED_OUT.password

/**
 * A browser forgets a password only for another one that a server has accepted. So this guard refuses all but a login
 * that is good for nothing else.
 */
export const logOutGuard: Guard = allOf(sameOrigin, basicLogin(REALM, isLoggedOut))

export interface Secrets {
  /** The console's own password, which is used if the cluster has no SASL logins. */
  readonly password: string | null
  /** Keeps the other accounts of this machine from a console that has neither users nor a password. */
  readonly token?: string | undefined
}

/**
 * Authenticates users of the web console, and decides who may use its test controls, such as stopping a node. With
 * SASL, the cluster checks each user's login. Without SASL, the cluster cannot tell users apart, so the console must
 * have a password of its own or listen only on loopback.
 */
export class Access {
  readonly sessions: Sessions
  readonly guard: Guard
  /** The guard of the page's files. They need no token, since it is the page that sends the token. */
  readonly fileGuard: Guard
  readonly #isBesideBroker: boolean
  readonly #hasUsers: boolean
  /**
   * A cache of the users that were authorized to stop and start nodes. Authorization needs a running broker, so without
   * the cache, a user could stop the last broker but not start it again. The key is a hash of the user's credentials.
   * The value is a hash of the user's permissions, so that a change of permissions can be detected.
   */
  readonly #operators = new Map<string, string>()
  readonly #images: () => NodeImages

  constructor(target: Target, { password, token }: Secrets, images: () => NodeImages = () => []) {
    this.#images = images
    this.sessions = new Sessions(target)
    this.#hasUsers = target.mechanisms.length > 0
    this.#isBesideBroker = target.isBesideBroker ?? false
    const others = password === null ? localHost(LOCAL_ONLY) : passwordGuard(REALM, password, target.system.clock)
    this.fileGuard = allOf(sameOrigin, this.#hasUsers ? basicLogin(REALM, (login) => this.#isValid(login)) : others)
    this.guard = token === undefined ? this.fileGuard : allOf(this.fileGuard, bearerToken(token, NEEDS_TOKEN))
  }

  /**
   * Returns the user name and password in an HTTP request, so that the console can log in to the cluster as that user.
   * Returns undefined if per-user logins are off.
   */
  loginOf(request: HttpRequest): Login | undefined {
    return this.#hasUsers ? loginOf(request) : undefined
  }

  /** Returns a client that has logged in since the nodes of this process last saw the user's password change. */
  clientOf(login: Login | undefined): Promise<Client> {
    return this.sessions.clientOf(login, 'brokers', login && rightsOf(login.user, this.#images()).version)
  }

  /** A console outside of a broker cannot see that a password has changed, so it logs in anew before each change. */
  async beforeChange(login: Login | undefined): Promise<void> {
    if (!this.#isBesideBroker) await this.sessions.verify(login)
  }

  async #isValid(login: Login): Promise<boolean> {
    if (isLoggedOut(login)) return false
    try {
      await this.clientOf(login)
      return true
    } catch (error) {
      if (isWrongLogin(error)) this.#operators.delete(keyOf(login))
      else if (isOverloaded(error) || !this.#isStillOperator(login)) throw error
      return !isWrongLogin(error)
    }
  }

  #isStillOperator(login: Login): boolean {
    return this.#operators.get(keyOf(login)) === rightsOf(login.user, this.#images()).digest
  }

  /**
   * Returns whether the user may call the test endpoints, such as those that inject faults. These endpoints bypass all
   * ACLs, so the user needs ALTER on the cluster. A user with that permission could rewrite the ACLs anyway.
   */
  async mayControl(request: HttpRequest): Promise<boolean> {
    const login = this.loginOf(request)
    if (login === undefined) return true
    const { digest, isKnownToAll } = rightsOf(login.user, this.#images())
    if (!isKnownToAll) return this.#isStillOperator(login)
    const operations = await this.clientOf(login)
      .then(clusterOperations)
      .catch((error) => {
        if (isOverloaded(error) || isWrongLogin(error)) throw error
        return undefined
      })
    const key = keyOf(login)
    if (operations === undefined) return this.#isStillOperator(login)
    const mayAlter = (operations & (1 << ACL_CODES.OPERATION.ALTER)) !== 0
    this.#operators.delete(key)
    if (mayAlter && this.#operators.size < MAX_OPERATORS) this.#operators.set(key, digest)
    return mayAlter
  }

  readonly controlsGuard: Guard = async (request) => {
    if (!(await this.mayControl(request))) throw new HttpError(403, 'The controls need ALTER on the cluster.')
  }
}
