package sampler;

import dev.restate.sdk.Awakeable;
import dev.restate.sdk.Context;
import dev.restate.sdk.annotation.Handler;
import dev.restate.sdk.annotation.Service;
import dev.restate.sdk.common.TerminalException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Locale;

@Service
public class Greeter {
  @Handler
  public String greet(Context context, String name) {
    context.sleep(Duration.ofMillis(10));
    String loud =
        context.run(
            String.class,
            () -> {
              System.out.println("the closure executes");
              return name.toUpperCase(Locale.ROOT);
            });
    Long total = CounterClient.fromContext(context, name).add(1L).await();
    CounterClient.fromContext(context, name).send().add(10L);
    return "Hello " + loud + " " + total;
  }

  @Handler
  public String refuse(Context context) {
    throw new TerminalException(418, "no coffee");
  }

  @Handler
  public String order(Context context, String path) {
    String drawn = context.random().nextUUID() + " " + context.random().nextDouble();
    context.run(
        "charge",
        () -> {
          Files.writeString(Path.of(path), drawn + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        });
    context.run(
        "ship",
        () -> {
          if (!Files.exists(Path.of(path + ".fixed"))) {
            throw new TerminalException("unknown carrier");
          }
        });
    return drawn;
  }

  @Handler
  public String ask(Context context, String key) {
    Awakeable<String> answer = context.awakeable(String.class);
    SignupClient.fromContext(context, key).click(answer.id()).await();
    return answer.await();
  }
}
