import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicInteger;

/** Gives each test its own copy of what is global in a JVM, so that tests can run side by side. */
public final class Isolation {
    /** These ports lie below those that Linux gives to outgoing connections. */
    private static final int FIRST_PORT = 10_000;
    private static final int PORTS = 20_000;
    private static final AtomicInteger USED_PORTS = new AtomicInteger();
    private static final int KEYS = 8;
    private static final Map<String, KeyPair> KEY_PAIRS = new HashMap<>();

    private Isolation() {}

    static void install() {
        System.setOut(new Console(System.out).printer);
        System.setErr(new Console(System.err).printer);
        Properties properties = new SystemProperties();
        properties.putAll(System.getProperties());
        System.setProperties(properties);
    }

    public static Object get(Object key, Object initial) {
        return TestRun.current().globals.computeIfAbsent(key, absent -> initial);
    }

    public static void set(Object key, Object value) {
        TestRun.current().globals.compute(key, (same, old) -> value);
    }

    public static void redirect(PrintStream console, PrintStream to) {
        set(console, to == System.out || to == System.err ? TestRun.current().log : to);
    }

    public static void exit(int status) {
        throw new IllegalStateException("the test has called exit(" + status + ")");
    }

    /** A port that the operating system chooses could go to another test before Odradek binds it, or during a restart. */
    public static InetSocketAddress withOwnPort(InetSocketAddress address) {
        if (address.getPort() != 0) return address;
        return new InetSocketAddress(address.getAddress(), FIRST_PORT + USED_PORTS.getAndIncrement() % PORTS);
    }

    /** All tests get the same few keys in turn, since generating one takes longer than most tests. */
    public static synchronized KeyPair keyPair(String algorithm) throws GeneralSecurityException {
        String name = algorithm + ((AtomicInteger) get(KeyPair.class, new AtomicInteger())).incrementAndGet() % KEYS;
        if (!KEY_PAIRS.containsKey(name)) {
            KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
            generator.initialize(algorithm.equals("EC") ? 256 : 2048);
            KEY_PAIRS.put(name, generator.generateKeyPair());
        }
        return KEY_PAIRS.get(name);
    }

    private static final class Console extends OutputStream {
        private final PrintStream real;
        private final PrintStream printer = new PrintStream(this, true) {
            // The console consumer closes System.out.
            @Override
            public void close() {}
        };

        Console(PrintStream real) {
            this.real = real;
        }

        @Override
        public void write(int value) {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) {
            TestRun run = TestRun.current();
            (run == null ? real : (PrintStream) get(printer, run.log)).write(bytes, offset, length);
        }
    }

    /** Tests name their JAAS file in a system property. */
    private static final class SystemProperties extends Properties {
        @Override
        public String getProperty(String key) {
            TestRun run = TestRun.current();
            return run != null && run.globals.get(key) instanceof String own ? own : super.getProperty(key);
        }

        @Override
        public Object setProperty(String key, String value) {
            return TestRun.current() == null ? super.setProperty(key, value) : TestRun.current().globals.put(key, value);
        }

        @Override
        public Object remove(Object key) {
            return TestRun.current() == null ? super.remove(key) : TestRun.current().globals.remove(key);
        }
    }
}
