# The command of each pod. It adds the settings that depend on the pod's ordinal, and starts the node.
set -eu
trap 'exit 0' TERM
data=/var/lib/odradek
id=${POD_NAME##*-}
roles=broker
listeners=CLIENT://:9092
advertised=CLIENT://$POD_NAME.$POD_DOMAIN:9092
if ((id < VOTERS)); then
  roles+=,controller
  listeners+=,CONTROLLER://:9093
  advertised+=,CONTROLLER://$POD_NAME.$POD_DOMAIN:9093
fi
if [[ -v EXTERNAL_HOST ]]; then
  port=9094
  if [[ -v FIRST_NODE_PORT ]]; then port=$((FIRST_NODE_PORT + id)); fi
  listeners+=,EXTERNAL://:9094
  advertised+=,EXTERNAL://${EXTERNAL_HOST//'{id}'/$id}:$port
fi

# Commands in the pod take this file as --command-config. They connect to localhost, which the certificate need not name.
{
  echo "security.protocol=$PROTOCOL"
  if [[ $PROTOCOL == *SSL ]]; then
    printf '%s\n' ssl.truststore.{type=PEM,location=/etc/odradek/tls/ca.crt} ssl.endpoint.identification.algorithm=
  fi
  if [[ $PROTOCOL == SASL* ]]; then
    # Escapes the password for JAAS, and then for the properties file.
    password=$(sed 's/^\xef\xbb\xbf//; s/\r$//; s/["\\]/\\&/g; s/\\/\\\\/g' "$ODRADEK_USERS_DIR/admin")
    echo sasl.mechanism=PLAIN
    echo "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"admin\" password=\"$password\";"
  fi
} >/tmp/admin.properties

set -- -c odradek.profile=production "$@" -c "node.id=$id" -c "process.roles=$roles" -c "listeners=$listeners" -c "advertised.listeners=$advertised"
if [[ -v MAINTENANCE ]]; then
  printf '%s\n' "$@" | sed '/^-c$/d; s/\\/\\\\/g' >/tmp/server.properties
  echo 'The node is stopped for maintenance. Its settings are in /tmp/server.properties.'
  sleep infinity &
  wait
fi

# A volume outlives its StatefulSet.
if [[ -s $data/.voters && $(<$data/.voters) != "$VOTERS" ]]; then
  echo "This volume belongs to a cluster with voters=$(<$data/.voters). Set that value again, or use new volumes." >&2
  exit 1
fi

# Empty voters found a new cluster if they reach no voter with data, whose pod or name may only be late. So an empty voter
# waits until each other voter runs, or shows on port 9099 that it is empty too.
metadata=$(find $data/__cluster_metadata-0 -size +0 \( -name '*.log' -o -name '*.checkpoint' \) 2>/dev/null || true)
if ((id < VOTERS)) && [[ -z $metadata ]]; then
  # Unlike nc, Node listens on both IP families.
  node -e 'net.createServer((socket) => socket.destroy()).listen(9099)' &
  for ((other = 0; other < VOTERS; other++)); do
    host=${POD_NAME%-*}-$other.$POD_DOMAIN
    ((other != id)) || continue
    echo "This volume is empty: waiting for $host"
    until nc -zw2 "$host" 9093 || nc -zw2 "$host" 9099; do sleep 1; done 2>/dev/null
  done
  { kill -KILL $! && wait; } 2>/dev/null
fi
[[ -s $data/.voters ]] || echo "$VOTERS" >$data/.voters
exec odradek start "$@"
