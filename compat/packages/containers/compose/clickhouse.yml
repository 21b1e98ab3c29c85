# ClickHouse has ZooKeeper's address in a mounted file.
services:
  zookeeper:
    image: zookeeper:3.9
  kafka:
    image: confluentinc/cp-kafka:7.6.0
    depends_on: [zookeeper]
    ports: ['127.0.0.1:39092:39092']
    environment:
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://localhost:39092
  clickhouse:
    image: clickhouse/clickhouse-server:24.8
    depends_on: [kafka, zookeeper]
    volumes: ['./config.xml:/etc/clickhouse-server/config.xml']
