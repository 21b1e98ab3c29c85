/** The version of Odradek. A test checks that it equals the version in package.json. */
export const VERSION = '0.4.0'
