services:
    kafka:
        image: odradek
        environment:
          # Development only.
          - ALLOW_PLAINTEXT_LISTENER=yes
          - KAFKA_ODRADEK_CONSOLE_PASSWORD=${ODRADEK_CONSOLE_PASSWORD:-odradek}
        networks:
            back:
                aliases:
                  - kafdrop
        command: start --console 9000
        ports:
          - target: 9000
            published: 19000
    app:
        build: .
        links:
          - kafka:ui
          - database
networks:
    back:
