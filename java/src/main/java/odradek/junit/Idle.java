package odradek.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Marks a method of an {@link Odradek} class that says whether a service has finished what follows its commits, such as the
 * rows of an outbox. It has no parameters, returns a boolean, and runs in another thread. {@link Broker#waitForIdle} and the
 * end of a test wait until it returns true, and need no quiet time if each service has such a method.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface Idle {
    /** The group ids of the services. A service without a group can have any name. */
    String[] value();
}
