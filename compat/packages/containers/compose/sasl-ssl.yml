# SASL_SSL as with confluentinc/cp-kafka: a JAAS file, a key store, and its password in a file. run.sh writes ./secrets.
services:
  kafka:
    image: confluentinc/cp-kafka:7.6.0
    ports: ['127.0.0.1:39092:39092']
    environment:
      KAFKA_ADVERTISED_LISTENERS: SASL_SSL://kafka:29092,HOST://localhost:39092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: SASL_SSL:SASL_SSL,HOST:SASL_SSL
      KAFKA_INTER_BROKER_LISTENER_NAME: SASL_SSL
      KAFKA_SASL_ENABLED_MECHANISMS: PLAIN
      KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_SSL_KEYSTORE_FILENAME: kafka.p12
      KAFKA_SSL_KEYSTORE_CREDENTIALS: password
      KAFKA_SSL_KEY_CREDENTIALS: password
      KAFKA_OPTS: -Djava.security.auth.login.config=/etc/kafka/secrets/jaas.conf
    volumes: ['./secrets:/etc/kafka/secrets:ro']
    healthcheck:
      test: kafka-topics --bootstrap-server kafka:29092 --command-config /etc/kafka/secrets/client.properties --list
      interval: 2s
      retries: 60
  setup:
    image: confluentinc/cp-kafka:7.6.0
    depends_on:
      kafka: { condition: service_healthy }
    volumes: ['./secrets:/etc/kafka/secrets:ro']
    command: >
      kafka-topics --bootstrap-server kafka:29092 --command-config /etc/kafka/secrets/client.properties
      --create --topic orders --partitions 3
