package shop;

import odradek.junit.*;
import org.junit.jupiter.api.*;

/** The directory has records that no fixture has written, so the test must fail. */
@Odradek(flags = "--data-dir=own")
class OwnData {
    @Test
    void wouldRemoveThem() {}

    static class Writer {
        public static void main(String[] args) {
            try (var broker = Broker.start("--data-dir=own")) {
                broker.produce("notes", "mine");
            }
        }
    }
}
