package odradek.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.StringJoiner;

/** Calls the routes of the broker's /openapi.json. */
record Http(String url) {
    /** Begins a call, such as {@code route("GET /faults/{id}", 3)}. The parameters fill the braces in their order. */
    Call route(String route, Object... parameters) {
        for (var parameter : parameters) route = route.replaceFirst("\\{\\w+}", encode(parameter));
        var parts = route.split(" ");
        return new Call(parts[0], url + parts[1], new LinkedHashMap<>());
    }

    private static String encode(Object value) {
        return URLEncoder.encode(String.valueOf(value), UTF_8).replace("+", "%20");
    }

    record Call(String method, String url, Map<String, Object> fields) {
        /** Adds a field to the body of a POST, or else to the query. A field that is null is left out. */
        Call with(String name, Object value) {
            if (value != null) fields.put(name, value);
            return this;
        }

        Call with(Map<String, Object> more) {
            fields.putAll(more);
            return this;
        }

        Json send() {
            var hasBody = method.equals("POST");
            var query = new StringJoiner("&", "?", "").setEmptyValue("");
            if (!hasBody) fields.forEach((name, value) -> query.add(name + "=" + encode(value)));
            try {
                var connection = (HttpURLConnection) URI.create(url + query).toURL().openConnection(Proxy.NO_PROXY);
                connection.setRequestMethod(method);
                connection.setRequestProperty("Connection", "close");
                if (hasBody) write(connection, Json.write(fields).getBytes(UTF_8));
                var isOk = connection.getResponseCode() == HttpURLConnection.HTTP_OK;
                try (var input = isOk ? connection.getInputStream() : connection.getErrorStream()) {
                    var text = input == null ? connection.getResponseMessage() : new String(input.readAllBytes(), UTF_8);
                    if (isOk) return Json.parse(text);
                    throw new OdradekException(text.startsWith("{") ? Json.parse(text).text("error") : text);
                }
            } catch (IOException error) {
                throw new OdradekException("the broker does not answer " + method + " " + url + ": " + error, error);
            }
        }

        private static void write(HttpURLConnection connection, byte[] body) throws IOException {
            connection.setDoOutput(true);
            connection.setRequestProperty("Content-Type", "application/json");
            // Without a fixed length, Java silently repeats a POST whose answer is lost.
            connection.setFixedLengthStreamingMode(body.length);
            try (var output = connection.getOutputStream()) {
                output.write(body);
            }
        }
    }
}
