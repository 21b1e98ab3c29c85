# Installs the client libraries for JavaScript, Python and Java, for a suite that runs a program on each.
# Source it in the suite's folder.
source ../../lib/jars.sh
(cd ../../clients/platformatic && source ../../lib/install.sh)
(cd ../../clients/python && source ../../lib/venv.sh)
(cd ../../features/groups && download_jars target/streams-jars)
