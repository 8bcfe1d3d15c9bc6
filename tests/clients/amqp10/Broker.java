// Braid, Apache-2.0.
//
// Where the broker is, and how to have it killed.
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.net.Socket;
import java.util.UUID;

final class Broker {
  static final String HOST = System.getenv("BRAID_HOST");
  static final String URL = "amqp://" + HOST + ":" + System.getenv("BRAID_AMQP");
  static final long PATIENCE_MS = 30_000;

  static String unique(String prefix) {
    return prefix + "-" + UUID.randomUUID();
  }

  /** kill -9; it is ready again when this returns. */
  static void crash() throws IOException {
    try (Socket socket = new Socket(HOST, Integer.parseInt(System.getenv("BRAID_CONTROL")))) {
      socket.getOutputStream().write("crash\n".getBytes());
      assertEquals("ok", new String(socket.getInputStream().readAllBytes()).trim());
    }
  }
}
