// `npm run maven-repository -- FOLDER`: puts the jars for JUnit into a folder that Maven and Gradle read as a repository,
// in place of those of other builds. They get the version of the build, since Maven never fetches a version twice.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { sourceVersion } from './build-version.js'
import { aboutPlatformJar, pom } from './executable/platform-jar.js'
import { runScript } from './run-script.js'

const EXTENSION = 'odradek-junit'
const version = sourceVersion()
const [release] = version.split('+')

/** Returns the paths of the executables' jars by their artifacts. */
function platformJars() {
  const names = existsSync('dist/release') ? readdirSync('dist/release') : []
  const jars = names.filter((name) => name.endsWith('.jar')).map((name) => `dist/release/${name}`)
  const current = jars.map((jar) => ({ jar, ...aboutPlatformJar(jar) })).filter(({ build }) => build === version)
  if (current.length === 0) throw new Error(`dist/release has no jar of ${version}: run npm run executable -- --jar`)
  return Object.fromEntries(current.map(({ artifact, jar }) => [artifact, jar]))
}

function buildExtension() {
  runScript('mvn', ['-q', '-B', '-f', 'java', 'package'], { stdio: 'inherit' })
  return `java/target/${EXTENSION}-${release}.jar`
}

/** Maven resolves a range of versions from this file. */
const metadata = (artifact) => `<metadata>
  <groupId>odradek</groupId>
  <artifactId>${artifact}</artifactId>
  <versioning>
    <versions>
      <version>${version}</version>
    </versions>
  </versioning>
</metadata>
`

function replace(group, artifact, jar) {
  const folder = join(group, artifact)
  const files = {
    [`${version}/${artifact}-${version}.jar`]: readFileSync(jar),
    [`${version}/${artifact}-${version}.pom`]: pom(artifact, version),
    'maven-metadata.xml': metadata(artifact),
  }
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(join(folder, version), { recursive: true })
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(join(folder, name), content)
    writeFileSync(join(folder, `${name}.sha1`), createHash('sha1').update(content).digest('hex'))
  }
  console.log(`odradek:${artifact}:${version}`)
}

function main([folder, ...others]) {
  if (!folder || others.length > 0) throw new Error('Give one folder: npm run maven-repository -- FOLDER')
  // npm runs a script in the clone, and has the user's directory in this variable.
  const group = resolve(process.env.INIT_CWD ?? '.', folder, 'odradek')
  const jars = { ...platformJars(), [EXTENSION]: buildExtension() }
  if (existsSync(join(group, EXTENSION, release)))
    console.warn(
      `If your project names the version ${release}, change that as docs/junit.md says, or it keeps the old jars.`,
    )
  for (const [artifact, jar] of Object.entries(jars)) replace(group, artifact, jar)
  for (const artifact of readdirSync(group).filter((name) => name.startsWith('odradek-')))
    if (!existsSync(join(group, artifact, version)))
      console.warn(
        `${artifact} is of another build: run npm run executable -- ${artifact.slice('odradek-'.length)} --jar, and this command again.`,
      )
}

try {
  main(process.argv.slice(2))
} catch (error) {
  console.error(error.code === 'ENOENT' && error.path === 'mvn' ? 'Maven is not on the PATH.' : error.message)
  process.exit(1)
}
