# online COMMAND...: runs a program or a function in which Node downloads packages. .ci/run hides the machine's extra
# certificates from all other processes.
online() { NODE_EXTRA_CA_CERTS=${REGISTRY_CA_CERTS:-${NODE_EXTRA_CA_CERTS:-}} "$@"; }
