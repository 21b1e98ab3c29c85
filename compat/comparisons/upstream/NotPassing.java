import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** The list in not-passing.txt, whose first lines describe its format. */
final class NotPassing {
    static final String NOT_RUN = "not run";
    static final List<String> REASONS = List.of("internals", "words", "deliberate", "not built", "apache too", NOT_RUN);

    private record Entry(String reason, String pattern, Predicate<String> names, String failure) {
        boolean covers(String name) {
            return names.test(name) || names.test(name.replaceFirst("\\[\\d+]$", ""));
        }
    }

    private final List<Entry> entries = new ArrayList<>();

    NotPassing(List<String> lines) {
        String reason = null;
        for (String line : lines) {
            if (line.isBlank() || line.startsWith("#")) continue;
            if (line.startsWith(" ") && reason != null) {
                String[] parts = line.strip().split(" +", 2);
                entries.add(new Entry(reason, parts[0], TestMethod.glob(parts[0]), parts.length > 1 ? parts[1] : ""));
            } else {
                reason = line.split(":")[0];
                if (!REASONS.contains(reason)) throw new IllegalArgumentException("not-passing.txt: no reason in: " + line);
            }
        }
    }

    boolean excludes(TestMethod test) {
        return entries.stream().anyMatch(entry -> entry.reason.equals(NOT_RUN) && entry.covers(test.name()));
    }

    boolean lists(Result result) {
        return entries.stream().anyMatch(entry -> entry.covers(result.name()));
    }

    /** Returns the reason for a failure, unless the case is not listed or has failed in another way. */
    Optional<String> reasonFor(Result result) {
        return entries.stream().filter(entry -> entry.covers(result.name()) && result.message().contains(entry.failure))
            .map(Entry::reason).findFirst();
    }

    /** Returns the entries that match none of the names. */
    List<String> unusedBy(Collection<String> names) {
        return entries.stream().filter(entry -> names.stream().noneMatch(entry::covers)).map(Entry::pattern).toList();
    }
}
