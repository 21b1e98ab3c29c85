# The checks of run.sh that install the builds of two commits in turn, by the manual's steps. The second commit is empty, so
# both builds share one compilation.
source "$repository/compat/lib/jars.sh"

managers=$tools/package-managers
install_managers() { [ -d "$managers/node_modules" ] || npm install --ignore-scripts --prefix "$managers" pnpm@10 yarn@1; }

with_npm() {
  bash -ec "$(grep -E '^(mkdir|npm install) .*third_party' "$repository/docs/getting-started.md" | sed "s|CLONE|$clone|")" >&2 &&
    node_modules/.bin/odradek --version
}

# The first build is installed under the name that all builds share, and the later one by the steps for an update.
with_yarn() {
  local steps="mkdir third_party && cp CLONE/dist/release/*.tgz third_party && yarn add --dev ./third_party/*.tgz"
  [ ! -f yarn.lock ] || steps=$(grep '^yarn ' "$repository/docs/install.md")
  install_managers >&2 && PATH=$managers/node_modules/.bin:$PATH YARN_REGISTRY=$(npm config get registry) \
    YARN_CACHE_FOLDER=$PWD/cache bash -ec "${steps//CLONE/$clone}" >&2 && node_modules/.bin/odradek --version
}

with_npx() {
  test -f go.mod || go mod init shop
  follow docs/go.md >&2 && bash -ec "$(grep ' go test ' "$repository/docs/go.md" | sed 's/go test .*/odradek --version/')"
}

# pip skips Node's package and the bytecode, which take longest. It reads 0 in PIP_NO_COMPILE as --no-compile.
with_pip() {
  { test -d venv || python3 -m venv venv; } && source venv/bin/activate &&
    PIP_NO_DEPS=1 PIP_NO_COMPILE=0 follow docs/python.md >&2 && XDG_CACHE_HOME=$PWD odradek --version
}

# An executable takes long to build, so unless all examples run, its jar has a script that prints the version of the program.
stand_in_jar() {
  echo "echo $(node bin/odradek.js --version)" >dist/stand-in && node --input-type=module -e "
    import { writePlatformJar } from './scripts/executable/platform-jar.js'
    writePlatformJar('dist/release/stand-in.jar', 'dist/stand-in', { name: '$platform', version: '0', nodeLicense: 'LICENSE' })"
}

with_maven_project() {
  local steps entries platform
  platform=$(node -p "process.platform.replace('darwin', 'macos') + '-' + process.arch")
  steps=$(block docs/junit.md sh | sed "s|PROJECT|$PWD|") entries=$(block docs/junit.md xml | sed "s/linux-x64/$platform/")
  [ -n "$ALL_EXAMPLES" ] || steps=${steps/npm run executable -- --jar/stand_in_jar}
  (cd "$clone" && eval "$steps") >&2 || return
  echo "<project><modelVersion>4.0.0</modelVersion><groupId>shop</groupId><artifactId>shop</artifactId><version>1</version>
    <repositories>${entries%%$'\n\n'*}</repositories><dependencies>${entries#*$'\n\n'}</dependencies></project>" >pom.xml
  rm -rf jars && mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars >&2 && cd jars && jar xf odradek-"$platform"-*.jar &&
    ls "odradek-junit-$wanted.jar" >&2 && chmod +x odradek/*/odradek && XDG_CACHE_HOME=$PWD odradek/*/odradek --version
}

# gets_last_commit FOLDER COMMAND...: the command installs the clone's build in that project, and prints its version.
gets_last_commit() {
  local wanted found
  wanted=$(node "$clone/bin/odradek.js" --version)
  mkdir -p "$home/update/$1" && cd "$home/update/$1" && { test -f package.json || echo '{}' >package.json; } && found=$("${@:2}") &&
    echo "$found, and the clone has $wanted" && [[ $found = "$wanted" && $found = *.g$(git -C "$clone" rev-parse HEAD | cut -c-8) ]]
}

install_with_each() {
  check "npm installs the $1 commit" gets_last_commit npm with_npm
  check "Yarn 1 installs the $1 commit" gets_last_commit yarn with_yarn
  check "npx runs the $1 commit" gets_last_commit npx with_npx
  check "pip installs the $1 commit" gets_last_commit pip with_pip
  check "Maven resolves the $1 commit" gets_last_commit maven with_maven with_maven_project
}

# commit_nothing: gives the clone a commit that no other suite has, so that none finds a stand-in in Maven's cache.
commit_nothing() { git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m "Change nothing in $home"; }

update_by_the_manual() {
  install_with_each first
  cd "$clone" && commit_nothing && check 'a later commit is released' npm run release && install_with_each later
  rm -rf "$clone"/dist/release/*.jar ~/.m2/repository/odradek/*/*.g{"$(git rev-parse HEAD^ | cut -c-8)","$(git rev-parse HEAD | cut -c-8)"}
}
