// Braid, Apache-2.0.
package braid;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.TimeUnit;

/** A program of Kafka's beside the tests, in a process of its own, so that it can be killed as a machine kills it. */
final class Program implements AutoCloseable {
  private final List<String> command = new ArrayList<>(List.of(ProcessHandle.current().info().command().orElse("java"),
      "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path")));
  private final Path output = Files.createTempFile("program", ".log");
  private Process process;

  Program(Class<?> main, String... arguments) throws IOException {
    command.add(main.getName());
    command.addAll(List.of(arguments));
    start();
  }

  void start() throws IOException {
    process = new ProcessBuilder(command).redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile())).start();
  }

  /** kill -9. */
  void kill() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }

  /** Of one that ends by itself, within a minute. */
  String outputAtEnd() throws Exception {
    try (Program self = this) {
      process.waitFor(60, TimeUnit.SECONDS);
      return Files.readString(output);
    }
  }

  boolean running() {
    return process.isAlive();
  }

  @Override
  public void close() throws Exception {
    process.destroy();
    if (!process.waitFor(20, TimeUnit.SECONDS)) kill();
    Files.delete(output);
  }

  /** Settings in a file, as these programs want them. */
  static String file(Path directory, String name, Map<String, ?> settings) throws IOException {
    Properties properties = new Properties();
    settings.forEach((key, value) -> properties.put(key, value.toString()));
    Path file = directory.resolve(name);
    try (var out = Files.newOutputStream(file)) {
      properties.store(out, null);
    }
    return file.toString();
  }
}
