# The broker is in two networks, and the UI in one of them.
services:
  kafka:
    image: confluentinc/cp-kafka:7.6.0
    networks: [back, default]
    ports: ['127.0.0.1:39092:39092']
    environment:
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,HOST://localhost:39092
  ui:
    image: confluentinc/cp-enterprise-control-center-next-gen:2.2.0
    networks: [back]
networks:
  back:
