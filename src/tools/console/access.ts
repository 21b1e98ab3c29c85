import { allOf, basicLogin, type Login, localHost, loginOf, sameOrigin } from '../../http/guards.ts'
import { type Guard, HttpError, type HttpRequest } from '../../http/routes.ts'
import { ACL_CODES } from '../../metadata/acls.ts'
import { clusterOperations } from '../client/cluster-info.ts'
import { passwordGuard } from './password-guard.ts'
import { type NodeImages, rightsOf } from './rights.ts'
import { isOverloaded, isWrongLogin, keyOf, Sessions, type Target } from './sessions.ts'

const REALM = 'Odradek console'
const MAX_OPERATORS = 100

/**
 * Authenticates users of the web console, and decides who may use its test controls, such as stopping a node. With
 * SASL, the cluster checks each user's login. Without SASL, the cluster cannot tell users apart, so the console must
 * have a password of its own or listen only on loopback.
 */
export class Access {
  readonly sessions: Sessions
  readonly guard: Guard
  readonly #hasUsers: boolean
  /**
   * A cache of the users that were authorized to stop and start nodes. Authorization needs a running broker, so without
   * the cache, a user could stop the last broker but not start it again. The key is a hash of the user's credentials.
   * The value is a hash of the user's permissions, so that a change of permissions can be detected.
   */
  readonly #operators = new Map<string, string>()
  readonly #images: () => NodeImages

  constructor(target: Target, password: string | null, images: () => NodeImages = () => []) {
    this.#images = images
    this.sessions = new Sessions(target)
    this.#hasUsers = target.mechanisms.length > 0
    const others =
      password === null
        ? localHost(
            'A console without a login answers only to localhost. For other names, set odradek.console.password.',
          )
        : passwordGuard(REALM, password, target.system.clock)
    this.guard = allOf(sameOrigin, this.#hasUsers ? basicLogin(REALM, (login) => this.#isValid(login)) : others)
  }

  /**
   * Returns the user name and password in an HTTP request, so that the console can log in to the cluster as that user.
   * Returns undefined if per-user logins are off.
   */
  loginOf(request: HttpRequest): Login | undefined {
    return this.#hasUsers ? loginOf(request) : undefined
  }

  async #isValid(login: Login): Promise<boolean> {
    try {
      await this.sessions.clientOf(login)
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
    const operations = await this.sessions
      .clientOf(login, 'brokers', digest)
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
