import { clusterOperations } from '../client/cluster-info.ts'
import { allOf, basicLogin, type Login, localHost, loginOf, sameOrigin } from '../http/guards.ts'
import { type Guard, HttpError, type HttpRequest } from '../http/routes.ts'
import { ACL_CODES } from '../metadata/acls.ts'
import { passwordGuard } from './password-guard.ts'
import { type NodeImages, rightsOf } from './rights.ts'
import { isOverloaded, isWrongLogin, keyOf, Sessions, type Target } from './sessions.ts'

const REALM = 'Odradek console'
const MAX_OPERATORS = 100

/**
 * Authenticates requests to the web console, and decides who may use the test controls (the endpoints that inject
 * faults or stop nodes, for example). With SASL, each user logs in to the cluster. Without SASL, all users share one
 * connection to the cluster, so the console must either ask for a password or listen only on a loopback address.
 */
export class Access {
  readonly sessions: Sessions
  readonly guard: Guard
  readonly #hasUsers: boolean
  /**
   * Remembers which users may stop and start nodes, so that they can start a node even when no broker is running to
   * authorize them. Maps a hash of a user's credentials to a hash of the user's permissions. An entry is valid only
   * while those permissions are unchanged.
   */
  readonly #operators = new Map<string, string>()
  readonly #images: () => NodeImages

  constructor(target: Target, password: string | null, images: () => NodeImages = () => []) {
    this.#images = images
    this.sessions = new Sessions(target)
    this.#hasUsers = target.mechanisms.length > 0
    const others =
      password === null
        ? localHost('A console without a login answers only to localhost.')
        : passwordGuard(REALM, password, target.system.clock)
    this.guard = allOf(sameOrigin, this.#hasUsers ? basicLogin(REALM, (login) => this.#isValid(login)) : others)
  }

  /**
   * Returns the credentials of an HTTP request, with which the console logs in to the cluster. Returns undefined if
   * users do not log in to the cluster individually.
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
   * Returns whether the user may use the test controls, such as the endpoints that inject faults. These endpoints
   * bypass all ACLs, so they require the ALTER permission on the cluster. ALTER is sufficient because a user who has it
   * can edit the ACLs, and so could obtain any other permission anyway.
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
