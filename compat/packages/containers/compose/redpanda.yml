# One Redpanda broker that is its own seed, and whose registry has a second address for the host.
services:
  kafka:
    image: redpandadata/redpanda:v24.2.7
    command:
      - redpanda start --seeds kafka:33145
      - --kafka-addr internal://0.0.0.0:29092,external://0.0.0.0:39092
      - --advertise-kafka-addr internal://kafka:29092,external://localhost:39092
      - --schema-registry-addr internal://0.0.0.0:8081,external://0.0.0.0:38081
    ports: ['127.0.0.1:39092:39092', '127.0.0.1:38081:38081']
