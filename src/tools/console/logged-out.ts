/** The login that the page gives a browser in place of the user's, to log out. */
export const LOGGED_OUT = { user: 'logged-out', password: 'logged-out' } as const
