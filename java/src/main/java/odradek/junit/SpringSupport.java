package odradek.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** Starts the broker with a Spring test's application context. Spring finds this class in META-INF/spring.factories. */
final class SpringSupport implements ContextCustomizerFactory {
    private static final String BEAN = "odradek";
    private static final String FIXTURE_BEAN = "odradekFixture";
    private static final String EMBEDDED_KAFKA = "org.springframework.kafka.test.context.EmbeddedKafka";

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> unused) {
        var annotation = TestContextAnnotationUtils.findMergedAnnotation(testClass, Odradek.class);
        if (annotation == null) return null;
        // A class with both annotations has two brokers, and its EmbeddedKafkaBroker is Spring's.
        var hasBoth = Stream.<Class<?>>iterate(testClass, Objects::nonNull, Class::getEnclosingClass)
                .anyMatch(type -> AnnotatedElementUtils.isAnnotated(type, EMBEDDED_KAFKA));
        // With `partitions` given, the fields of a class make no difference, and must not give it a context of its own.
        var ignoresFields = hasBoth || annotation.partitions() != 0;
        return new Customizer(ignoresFields ? new Options(annotation, false) : Options.of(annotation, testClass), hasBoth);
    }

    static Fixture fixtureOf(ExtensionContext context) {
        return SpringExtension.getApplicationContext(context).getBean(FIXTURE_BEAN, Fixture.class);
    }

    /** Returns whether Spring supplies a parameter, as with {@code @Autowired}. JUnit allows only one resolver. */
    static boolean resolves(ParameterContext parameter, ExtensionContext context) {
        return new SpringExtension().supportsParameter(parameter, context);
    }

    /** Spring shares a context between test classes whose customizers are equal, so these classes share the broker. */
    private record Customizer(Options options, boolean hasBoth) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration unused) {
            var environment = context.getEnvironment();
            var fixture = new Fixture(options, environment::resolveRequiredPlaceholders);
            var broker = fixture.broker;
            var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
            beans.registerSingleton(BEAN, broker);
            beans.registerSingleton(FIXTURE_BEAN, fixture);
            if (fixture.embeddedKafka != null && !hasBoth) beans.registerSingleton("embeddedKafka", fixture.embeddedKafka);
            // Spring destroys beans in reverse order, so the clients are closed before the broker.
            beans.registerDisposableBean(BEAN, fixture::close);

            var properties = new HashMap<String, Object>();
            properties.put(Fixture.BOOT_PROPERTY, broker.bootstrapServers());
            for (var name : fixture.systemProperties) properties.put(name, broker.bootstrapServers());
            broker.schemaRegistryUrl().ifPresent(url -> properties.put("spring.kafka.properties.schema.registry.url", url));
            environment.getPropertySources().addFirst(new MapPropertySource(BEAN, properties));
        }
    }
}
