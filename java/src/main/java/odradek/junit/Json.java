package odradek.junit;

import static java.util.stream.Collectors.joining;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;

/**
 * A value of JSON: a Map, List, String, Long, BigDecimal, Boolean or null. A library for JSON could clash with the version
 * that the application uses. The parser reads only the broker's answers, so it expects valid JSON without white space.
 */
record Json(Object value) {
    static Json parse(String text) {
        return new Json(new Parser(text).value());
    }

    /** Returns the JSON of a value. Entries of a map whose value is null are written too. */
    static String write(Object value) {
        if (value instanceof Map<?, ?> map)
            return map.entrySet().stream()
                    .map(entry -> write(String.valueOf(entry.getKey())) + ":" + write(entry.getValue()))
                    .collect(joining(",", "{", "}"));
        if (value instanceof List<?> list) return list.stream().map(Json::write).collect(joining(",", "[", "]"));
        if (value instanceof byte[] bytes) return write(Base64.getEncoder().encodeToString(bytes));
        if (value instanceof UUID || value instanceof Temporal) return write(value.toString());
        if (value == null || value instanceof Boolean || value instanceof Number number && Double.isFinite(number.doubleValue()))
            return String.valueOf(value);
        if (!(value instanceof String text))
            throw new OdradekException("JSON cannot hold the " + value.getClass().getSimpleName() + " " + value + ": convert it first");
        var quoted = new StringBuilder("\"");
        // UTF-8 would turn half of a surrogate pair into a question mark. Escaped, it reaches the broker, which refuses it.
        for (var c : text.toCharArray())
            quoted.append(c < ' ' || c == '"' || c == '\\' || Character.isSurrogate(c) ? "\\u%04x".formatted((int) c) : c);
        return quoted.append('"').toString();
    }

    Json get(String name) {
        return new Json(fields().get(name));
    }

    String text(String name) {
        return (String) get(name).value;
    }

    boolean flag(String name) {
        return (Boolean) get(name).value;
    }

    long number(String name) {
        return (Long) get(name).value;
    }

    int integer(String name) {
        return Math.toIntExact(number(name));
    }

    @SuppressWarnings("unchecked")
    Map<String, Object> fields() {
        return (Map<String, Object>) value;
    }

    <T> List<T> list(Function<Json, T> convert) {
        return ((List<?>) value).stream().map(Json::new).map(convert).toList();
    }

    private static final class Parser {
        private final String text;
        private int at;

        Parser(String text) {
            this.text = text;
        }

        Object value() {
            if (take('"')) return string();
            if (take('[')) {
                var list = new ArrayList<>();
                for (; !take(']'); take(',')) list.add(value());
                return list;
            }
            if (take('{')) {
                var map = new LinkedHashMap<>();
                for (; !take('}'); take(',')) {
                    var name = value();
                    take(':');
                    map.put(name, value());
                }
                return map;
            }
            var from = at;
            while (at < text.length() && ",]}\n".indexOf(text.charAt(at)) < 0) at++;
            var word = text.substring(from, at);
            return switch (word) {
                case "null" -> null;
                case "true", "false" -> Boolean.valueOf(word);
                default -> number(word);
            };
        }

        private static Number number(String word) {
            var isLong = word.matches("-?\\d{1,19}") && new BigInteger(word).bitLength() < Long.SIZE;
            return isLong ? Long.valueOf(word) : new BigDecimal(word);
        }

        private String string() {
            var result = new StringBuilder();
            while (!take('"')) {
                if (!take('\\')) result.append(text.charAt(at++));
                else if (take('u')) result.append((char) Integer.parseInt(text, at, at += 4, 16));
                else result.append("\b\f\n\r\t\"\\/".charAt("bfnrt\"\\/".indexOf(text.charAt(at++))));
            }
            return result.toString();
        }

        private boolean take(char expected) {
            var isThere = text.charAt(at) == expected;
            if (isThere) at++;
            return isThere;
        }
    }
}
