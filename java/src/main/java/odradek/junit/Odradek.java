package odradek.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Runs a broker or a cluster for the tests of a class. Tests, their constructor and their life-cycle methods get it as a
 * parameter of type {@link Broker}.
 *
 * <p>In a Spring test the broker belongs to the application context, and its address is set as a property. All texts
 * may then contain placeholders such as {@code ${app.topic}}.
 *
 * <p>The annotation also has the attributes of {@code @EmbeddedKafka}. With spring-kafka-test 3.1 or newer on the class path
 * it supplies an {@code EmbeddedKafkaBroker}, as a bean and as a parameter.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@ExtendWith(OdradekExtension.class)
public @interface Odradek {
    /** The number of brokers. The nodes of a cluster can be killed and isolated. */
    int brokers() default 1;

    /** The number of further nodes that are only controllers, so that all brokers but one can die. Their ids begin at 3000. */
    int controllers() default 0;

    /** The topics to create, each as {@code name}, {@code name:partitions} or {@code name:partitions:replicas}. */
    String[] topics() default {};

    /** A JSON or YAML file of further topics with their options, such as {@code retention.ms}, or that JSON. */
    String topicsFile() default "";

    /**
     * The partitions of each topic that does not state a number, including topics that clients create. With 0 a topic has
     * one partition, or two if the class declares an {@code EmbeddedKafkaBroker}.
     */
    int partitions() default 0;

    /** The port of the first node; further nodes take the following ports. With 0 each node takes a free port. */
    int port() default 0;

    /**
     * Settings of the broker, each as {@code key=value}. They override {@link #brokerPropertiesLocation}. The keys
     * {@code log.dir} and {@code log.dirs} are ignored, so that each broker starts without the data of an earlier run.
     */
    String[] brokerProperties() default {};

    /** A properties file with settings of the broker: a resource on the class path, or else the path of a file. */
    String brokerPropertiesLocation() default "";

    /** Records for the topics, each as {@code topic=file}, in the format of {@code odradek consume --json}. */
    String[] seeds() default {};

    /** A JSON file that says what the keys and values of topics hold, or that JSON. */
    String formats() default "";

    /** A directory that {@code odradek dump} has written, whose records, groups and schemas the broker starts with. */
    String load() default "";

    /** Whether a schema registry runs too. {@link #schemas} also starts the registry. */
    boolean schemaRegistry() default false;

    /** Schemas to register, each as {@code subject=file}. */
    String[] schemas() default {};

    /** Further flags of {@code odradek start}, such as {@code --as-version=3.9} or {@code --log-level=info}. */
    String[] flags() default {};

    /**
     * The group ids of an application that keeps running between tests. Each test then begins with these services ready and
     * only the seeds in its topics, whatever {@link #reset} and {@link #clear} say. It ends when they have finished its records, and
     * fails if one of them has crashed. In that case the next Spring test gets a new context.
     */
    String[] services() default {};

    /** The services that finish all work before they commit. It is short for an {@link Idle} method that returns true. */
    String[] idleAtCommit() default {};

    /**
     * What each test begins with, whatever {@link #reset} and {@link #clear} say. Like {@link #services}, it makes the end of a
     * test wait until nothing is written. Choose {@link Between#CLEAR} for an application without groups.
     */
    Between between() default Between.DEFAULT;

    /**
     * Whether a warning that tests may affect each other fails the test that causes it. Write {@code strict = true} or
     * {@code strict = false}; the default is true if there are {@link #services}. Strict tests that would share their data, as
     * under Spring, begin with a clear.
     */
    boolean[] strict() default {};

    /**
     * With {@link #services}, {@link #between} or {@link #strict}, the milliseconds without writes after which a test ends. With
     * -1 the broker chooses them.
     */
    long quietMs() default -1;

    /**
     * Whether each test begins with {@link Broker#reset()}. Spring tests never do, because their listeners keep running
     * between tests, and neither do classes that declare an {@code EmbeddedKafkaBroker}. The reset also deletes what
     * {@code @BeforeAll} methods and the constructor have written. In any case each test begins without faults, and
     * with all nodes running.
     */
    boolean reset() default true;

    /**
     * Whether each test begins with {@link Broker#clear}, in place of a reset. Unlike {@link #services}, it does not
     * wait for busy listeners. It also removes the records of {@link #seeds}.
     */
    boolean clear() default false;

    /**
     * The system property that gets the broker's address. A Spring test context gets this property too, and always
     * {@code spring.kafka.bootstrap-servers}.
     */
    String bootstrapServersProperty() default Fixture.BOOT_PROPERTY;

    /** Another name for {@link #brokers}. */
    int count() default 1;

    /** Another name for {@link #brokers}. */
    int value() default 1;

    /** Another way to give {@link #port}: the consecutive ports of all nodes. */
    int[] ports() default {};

    /** The seconds that {@code EmbeddedKafkaBroker.addTopics} may take. */
    int adminTimeout() default 10;

    /** Has no effect: a node that is stopped always hands over its leadership. */
    boolean controlledShutdown() default false;

    /** Has no effect: there is no ZooKeeper. */
    boolean kraft() default true;

    /** Has no effect. */
    int zookeeperPort() default 0;

    /** Has no effect. */
    int zkConnectionTimeout() default 0;

    /** Has no effect. */
    int zkSessionTimeout() default 0;
}
