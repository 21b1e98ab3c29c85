# Installs the client libraries for JavaScript, Python and Java, for a suite that runs a program on each.
# Source it in the suite's folder.
source ../lib/jars.sh
(cd ../platformatic && source ../lib/install.sh)
(cd ../python && source ../lib/venv.sh)
(cd ../groups && download_jars target/streams-jars)
