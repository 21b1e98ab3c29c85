package odradek.junit;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.attribute.PosixFilePermission.GROUP_WRITE;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_WRITE;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;

/** Finds the executable: at ODRADEK_BIN, or in the jar for this platform, from which it is unpacked into a cache. */
final class Executable {
    private static final String SYSTEM = System.getProperty("os.name").toLowerCase(Locale.ROOT).split(" ")[0];
    private static final boolean IS_WINDOWS = SYSTEM.equals("windows");
    private static final String CACHE_VARIABLE = IS_WINDOWS ? "LOCALAPPDATA" : "XDG_CACHE_HOME";
    static final String USE_NODE = "install the npm package odradek, and set ODRADEK_BIN to its command";

    private static Path unpacked;

    private Executable() {}

    static synchronized String path() {
        var given = System.getenv().getOrDefault("ODRADEK_BIN", "");
        if (!given.isEmpty()) return given;
        if (unpacked == null) unpacked = unpackSomewhere(platform());
        return unpacked.toString();
    }

    private static String platform() {
        var processor = System.getProperty("os.arch");
        var system = Map.of("linux", "linux", "mac", "macos", "windows", "windows").get(SYSTEM);
        var arch = Map.of("amd64", "x64", "x86_64", "x64", "aarch64", "arm64").get(processor);
        if (system != null && arch != null) return system + "-" + arch;
        throw new OdradekException("Odradek has no executable for " + SYSTEM + " on " + processor + ": " + USE_NODE + ".");
    }

    private static Path unpackSomewhere(String platform) {
        var resource = "/odradek/" + platform + "/odradek";
        if (Executable.class.getResource(resource) == null)
            throw new OdradekException("The executable for this machine is missing: add the test dependency odradek:odradek-"
                    + platform + ", or set ODRADEK_BIN.");
        var configured = System.getenv().getOrDefault(CACHE_VARIABLE, "");
        var cache = configured.isEmpty() ? Path.of(System.getProperty("user.home"), ".cache") : Path.of(configured);
        var temporary = Path.of(System.getProperty("java.io.tmpdir"), "odradek.cache-" + System.getProperty("user.name"));
        var problems = new StringBuilder();
        // Java's home directory is "?" for a user without an account, which is common in containers.
        for (var directory : cache.isAbsolute() ? List.of(cache.resolve("odradek"), temporary) : List.of(temporary)) {
            try {
                return unpack(resource, directory);
            } catch (IOException error) {
                problems.append("\n  ").append(directory).append(": ").append(error);
            }
        }
        throw new OdradekException("Cannot unpack the executable:" + problems + "\nSet " + CACHE_VARIABLE
                + " to a directory of your own in which files may be written and executed.");
    }

    /** Writes the executable unless an intact copy exists. The copy gets its name only when it is complete. */
    private static Path unpack(String resource, Path directory) throws IOException {
        var about = new Properties();
        try (var input = Executable.class.getResourceAsStream(resource + ".properties")) {
            about.load(input);
        }
        var checksum = Long.parseLong(about.getProperty("crc32"));
        var file = directory.resolve("odradek-" + about.getProperty("version") + "-" + checksum + (IS_WINDOWS ? ".exe" : ""));
        if (IS_WINDOWS) Files.createDirectories(directory);
        else Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        var partial = Files.createTempFile(directory, "partial", null);
        try {
            if (!IS_WINDOWS) ensureUsable(directory, partial);
            if (isIntact(file, checksum)) return file;
            try (var input = Executable.class.getResourceAsStream(resource); var output = Files.newOutputStream(partial)) {
                input.transferTo(output);
            }
            try {
                return Files.move(partial, file, ATOMIC_MOVE);
            } catch (IOException error) {
                // Windows cannot replace a file that another JVM has just written and started.
                if (isIntact(file, checksum)) return file;
                throw error;
            }
        } finally {
            Files.deleteIfExists(partial);
        }
    }

    /** Checks, with a file that this process has just created, that the directory is private and allows execution. */
    private static void ensureUsable(Path directory, Path ownFile) throws IOException {
        var permissions = Files.getPosixFilePermissions(directory, NOFOLLOW_LINKS);
        if (!Files.getOwner(directory, NOFOLLOW_LINKS).equals(Files.getOwner(ownFile))
                || !Collections.disjoint(permissions, Set.of(GROUP_WRITE, OTHERS_WRITE)))
            throw new IOException("another user could change this directory");
        if (!ownFile.toFile().setExecutable(true) || !Files.isExecutable(ownFile))
            throw new IOException("files may not be executed there (noexec)");
    }

    private static boolean isIntact(Path file, long checksum) throws IOException {
        if (!Files.isExecutable(file)) return false;
        try (var input = new CheckedInputStream(Files.newInputStream(file), new CRC32())) {
            input.transferTo(OutputStream.nullOutputStream());
            return input.getChecksum().getValue() == checksum;
        }
    }
}
