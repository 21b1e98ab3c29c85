import static org.junit.jupiter.api.Assertions.assertEquals;

import odradek.junit.*;
import org.junit.jupiter.api.Test;

/** Fails on purpose, so that run.sh can read its report. */
@Odradek(topics = {"orders", "invoices"})
class Failing {
    @Test
    void anOrderGetsAnInvoice(Broker broker) {
        broker.produce("orders", "a lamp");
        assertEquals(1, broker.messages("invoices").size());
    }
}
