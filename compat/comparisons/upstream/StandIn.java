import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import javassist.util.proxy.Proxy;
import javassist.util.proxy.ProxyFactory;
import org.objenesis.ObjenesisStd;

/**
 * Lets a plain object take the place of an internal object of Apache Kafka. A call goes to its public method with the same
 * name and number of parameters. If there is none, the case fails as one that needs internals.
 */
public final class StandIn {
    private static final ObjenesisStd ALLOCATOR = new ObjenesisStd();
    private static final Map<Class<?>, Class<?>> SUBCLASSES = new ConcurrentHashMap<>();

    private StandIn() {}

    /** A Supplier is asked for the object at each call. */
    static <T> T of(Class<T> type, Object target) {
        Proxy proxy = (Proxy) ALLOCATOR.newInstance(SUBCLASSES.computeIfAbsent(type, StandIn::subclassOf));
        proxy.setHandler((self, method, original, arguments) -> {
            Object current = target instanceof Supplier<?> supplier ? supplier.get() : target;
            return call(current, type, method.getName(), arguments, method.getReturnType());
        });
        return type.cast(proxy);
    }

    public static Object call(Object target, Class<?> type, String name, Object[] arguments, Class<?> returned) throws Throwable {
        for (Method method : target.getClass().getMethods()) {
            if (!method.getName().equals(name) || !accepts(method, arguments)) continue;
            try {
                return convert(method.invoke(target, arguments), returned);
            } catch (InvocationTargetException error) {
                throw error.getCause();
            }
        }
        throw TestRun.current().needs(type.getSimpleName() + "." + name);
    }

    private static boolean accepts(Method method, Object[] arguments) {
        Class<?>[] types = method.getParameterTypes();
        return types.length == arguments.length && IntStream.range(0, types.length)
            .allMatch(at -> arguments[at] == null || types[at].isPrimitive() || types[at].isInstance(arguments[at]));
    }

    /** A result of another type than the caller expects is a stand-in itself. */
    private static Object convert(Object result, Class<?> type) {
        if (result == null || type.isPrimitive() || type.isInstance(result)) return result;
        if (result instanceof Optional<?> optional) return scala.Option.apply(optional.orElse(null));
        return of(type, result);
    }

    private static Class<?> subclassOf(Class<?> type) {
        ProxyFactory factory = new ProxyFactory();
        if (type.isInterface()) factory.setInterfaces(new Class<?>[] {type});
        else factory.setSuperclass(type);
        // Scala compiles the default of a parameter into a method.
        factory.setFilter(method -> method.getDeclaringClass() != Object.class && !method.getName().contains("$default$"));
        return factory.createClass();
    }
}
