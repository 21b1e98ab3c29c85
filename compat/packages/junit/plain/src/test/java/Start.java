import odradek.junit.Broker;

/** Starts a cluster without JUnit, for the checks of run.sh. With the argument `halt` it then ends as a killed JVM does. */
class Start {
    public static void main(String[] args) {
        try (var broker = Broker.start("--brokers=3")) {
            System.out.println(broker.bootstrapServers());
            if (args.length > 0) Runtime.getRuntime().halt(137);
        }
    }
}
