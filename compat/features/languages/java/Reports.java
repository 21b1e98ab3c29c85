package shop;

import odradek.junit.*;
import org.junit.jupiter.api.*;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.annotation.DirtiesContext.ClassMode;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** These tests fail on purpose. ../reports.js reads their reports. */
abstract class Reports {
    static void writeAndFail(Broker broker) {
        broker.produce("orders", "a lamp");
        Assertions.fail();
    }

    @Test
    void fails(Broker broker) {
        writeAndFail(broker);
    }

    static class Application {}

    @Odradek
    @SpringJUnitConfig(Application.class)
    @DirtiesContext(classMode = ClassMode.AFTER_EACH_TEST_METHOD)
    static class DirtiedAfter extends Reports {}

    @Odradek
    @SpringJUnitConfig(Application.class)
    @DirtiesContext(classMode = ClassMode.BEFORE_EACH_TEST_METHOD)
    static class DirtiedBefore extends Reports {}

    @Odradek
    static class InBeforeAll extends Reports {
        @BeforeAll
        static void prepare(Broker broker) {
            writeAndFail(broker);
        }
    }

    @Odradek
    static class InBeforeEach extends Reports {
        @BeforeEach
        void prepare(Broker broker) {
            writeAndFail(broker);
        }
    }
}
