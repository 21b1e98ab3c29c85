package odradek.junit;

import static org.junit.platform.commons.support.AnnotationSupport.findAnnotatedMethods;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;

/** Answers the broker when it asks whether a service is idle. The broker decides when to ask, and what follows. */
record IdleServices(Map<String, Callable<Boolean>> functions) {
    static final IdleServices NONE = new IdleServices(Map.of());

    IdleServices with(String service, Callable<Boolean> idle) {
        var more = new LinkedHashMap<>(functions);
        more.put(service, idle);
        return new IdleServices(more);
    }

    /** Adds the {@link Idle} methods of a test's instances, of which a nested test has several. */
    IdleServices withMethodsOf(List<Object> instances) {
        var all = this;
        for (var instance : instances)
            for (var method : findAnnotatedMethods(instance.getClass(), Idle.class, HierarchyTraversalMode.TOP_DOWN)) {
                if (method.getParameterCount() > 0 || method.getReturnType() != boolean.class)
                    throw new OdradekException("the @Idle method " + method.getName() + " must have no parameters, and return a boolean");
                for (var service : method.getAnnotation(Idle.class).value())
                    all = all.with(service, () -> (Boolean) ReflectionSupport.invokeMethod(method, instance));
            }
        return all;
    }

    /** Sends a call, and returns the response that follows its last question. */
    Json answering(Http http, Http.Call call) {
        var response = call.with("idle", functions.isEmpty() ? null : String.join(",", functions.keySet())).send();
        while (response.fields().containsKey("question")) {
            var question = response.get("question");
            response = http.route("POST /test/answer").with("id", question.number("id")).with(answerTo(question)).send();
        }
        return response;
    }

    private Map<String, Object> answerTo(Json question) {
        var task = new FutureTask<>(functions.get(question.text("service")));
        var thread = new Thread(task, "odradek idle");
        thread.setDaemon(true);
        thread.start();
        try {
            var isIdle = task.get(question.number("withinMs"), TimeUnit.MILLISECONDS);
            return isIdle == null ? Map.of("error", "it has returned null") : Map.of("idle", isIdle);
        } catch (ExecutionException failure) {
            return Map.of("error", failure.getCause().toString());
        } catch (TimeoutException hangs) {
            return Map.of();
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            return Map.of("error", "the test was interrupted");
        } finally {
            task.cancel(true);
        }
    }
}
