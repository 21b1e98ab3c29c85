// Packs an executable into a jar, from which the JUnit extension in java/ unpacks it.
import { readFileSync, writeFileSync } from 'node:fs'
import { crc32, deflateRawSync } from 'node:zlib'
import { strFromU8, unzipSync, Zip } from 'fflate'
import { builtVersion } from '../build-version.js'

const DEFLATE = 8

/** Returns the Maven description of the jar, with which `mvn install:install-file` needs no further option. */
export const pom = (artifact, version) => `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>odradek</groupId>
  <artifactId>${artifact}</artifactId>
  <version>${version}</version>
</project>
`

export function writePlatformJar(jar, executable, { name, version, nodeLicense }) {
  const artifact = `odradek-${name}`
  const content = readFileSync(executable)
  const files = {
    'META-INF/MANIFEST.MF': Buffer.from('Manifest-Version: 1.0\n'),
    'META-INF/LICENSE': readFileSync('LICENSE'),
    'META-INF/NODE-LICENSE': readFileSync(nodeLicense),
    'META-INF/THIRD-PARTY-LICENSES.txt': readFileSync('dist/program/THIRD-PARTY-LICENSES.txt'),
    [`META-INF/maven/odradek/${artifact}/pom.xml`]: Buffer.from(pom(artifact, version)),
    [`odradek/${name}/odradek`]: content,
    [`odradek/${name}/odradek.properties`]: Buffer.from(
      `version=${version}\nbuild=${builtVersion()}\ncrc32=${crc32(content)}\n`,
    ),
  }
  writeFileSync(jar, zipped(files))
}

/** Compresses with node:zlib, which is faster than fflate's JavaScript. */
function zipped(files) {
  const chunks = []
  const zip = new Zip((error, chunk) => {
    if (error) throw error
    chunks.push(chunk)
  })
  for (const [filename, bytes] of Object.entries(files)) {
    // With a fixed time, the same files give the same jar.
    const entry = { filename, size: bytes.length, crc: crc32(bytes), compression: DEFLATE, mtime: new Date(2000, 0, 1) }
    zip.add(entry)
    entry.ondata(null, deflateRawSync(bytes), true)
  }
  zip.end()
  return Buffer.concat(chunks)
}

/** Returns the artifact of a jar, and the version of the build in it. Another jar has neither. */
export function aboutPlatformJar(jar) {
  const [entry] = Object.entries(
    unzipSync(readFileSync(jar), { filter: ({ name }) => name.endsWith('/odradek.properties') }),
  )
  return (
    entry && { artifact: `odradek-${entry[0].split('/')[1]}`, build: /^build=(.*)/m.exec(strFromU8(entry[1]))?.[1] }
  )
}
