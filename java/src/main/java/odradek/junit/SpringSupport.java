package odradek.junit;

import java.util.HashMap;
import java.util.List;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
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

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> unused) {
        var options = TestContextAnnotationUtils.findMergedAnnotation(testClass, Odradek.class);
        return options == null ? null : new Customizer(options);
    }

    static Broker brokerOf(ExtensionContext context) {
        return SpringExtension.getApplicationContext(context).getBean(BEAN, Broker.class);
    }

    /** Returns whether Spring supplies a parameter, as with {@code @Autowired}. JUnit allows only one resolver. */
    static boolean resolves(ParameterContext parameter, ExtensionContext context) {
        return new SpringExtension().supportsParameter(parameter, context);
    }

    /** Spring shares a context between test classes whose customizers are equal, so these classes share the broker. */
    private record Customizer(Odradek options) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration unused) {
            var environment = context.getEnvironment();
            var furtherProperty = environment.resolveRequiredPlaceholders(options.bootstrapServersProperty());
            var broker = Broker.start(Flags.of(options, environment::resolveRequiredPlaceholders).toArray(String[]::new));
            var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
            beans.registerSingleton(BEAN, broker);
            // Spring destroys beans in reverse order, so the clients are closed before the broker.
            beans.registerDisposableBean(BEAN, broker::close);

            var properties = new HashMap<String, Object>();
            properties.put("spring.kafka.bootstrap-servers", broker.bootstrapServers());
            properties.put("spring.embedded.kafka.brokers", broker.bootstrapServers());
            if (!furtherProperty.isEmpty()) properties.put(furtherProperty, broker.bootstrapServers());
            broker.schemaRegistryUrl().ifPresent(url -> properties.put("spring.kafka.properties.schema.registry.url", url));
            environment.getPropertySources().addFirst(new MapPropertySource(BEAN, properties));
        }
    }
}
