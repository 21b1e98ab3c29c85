package odradek.junit;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.attribute.PosixFilePermission.GROUP_WRITE;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_WRITE;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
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
    private static final FileAttribute<?> ONLY_THE_OWNER =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));
    private static final int STICKY = 01000;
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
                if (directory.equals(temporary) || IS_WINDOWS) return unpack(resource, directory);
                return unpack(resource, trustedCache(cache).resolve("odradek"));
            } catch (IOException error) {
                problems.append("\n  ").append(directory).append(": ").append(error);
            }
        }
        throw new OdradekException("Cannot unpack the executable:" + problems + "\nSet " + CACHE_VARIABLE
                + " to a directory of your own in which files may be written and executed.");
    }

    /** Returns the real path of the user's cache, after checking that no other user can replace a directory in that path. */
    private static Path trustedCache(Path cache) throws IOException {
        if (!Files.isDirectory(cache)) Files.createDirectories(cache, ONLY_THE_OWNER);
        var real = cache.toRealPath();
        var probe = Files.createTempFile(real, "odradek", null);
        var user = Files.getAttribute(probe, "unix:uid");
        Files.delete(probe);
        for (var directory = real; directory.getParent() != null; directory = directory.getParent()) {
            var stats = Files.readAttributes(directory, "unix:uid,gid,mode");
            var owner = stats.get("uid");
            var mode = (int) stats.get("mode");
            // Many systems give each user a group with the user's own id. Such a group has no other user.
            var hasOwnGroup = owner.equals(stats.get("gid")) && !owner.equals(0);
            var othersMayWrite = (mode & (hasOwnGroup ? 0002 : 0022)) != 0;
            if (!(owner.equals(0) || owner.equals(user)) || (othersMayWrite && (mode & STICKY) == 0))
                throw new IOException("another user could change " + directory);
        }
        return real;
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
        else Files.createDirectories(directory, ONLY_THE_OWNER);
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
