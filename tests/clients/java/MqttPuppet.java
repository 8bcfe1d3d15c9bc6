// Braid, Apache-2.0.
//
// Eclipse Paho for Java, moved by lines on the standard input: python/mqtt_puppets.py says how.
import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import javax.net.SocketFactory;
import org.eclipse.paho.mqttv5.client.*;
import org.eclipse.paho.mqttv5.client.persist.MemoryPersistence;
import org.eclipse.paho.mqttv5.common.*;
import org.eclipse.paho.mqttv5.common.packet.MqttProperties;

public class MqttPuppet implements MqttCallback {
  private static final Map<String, MqttAsyncClient> clients = new HashMap<>();
  private final String name;

  MqttPuppet(String name) { this.name = name; }

  public void messageArrived(String topic, MqttMessage message) {
    System.out.println(name + " message " + topic + " " + new String(message.getPayload()));
  }
  public void disconnected(MqttDisconnectResponse said) { System.out.println(name + " ended " + said.getReturnCode()); }
  public void mqttErrorOccurred(MqttException error) {}
  public void deliveryComplete(IMqttToken token) {}
  public void connectComplete(boolean again, String server) {}
  public void authPacketArrived(int reason, MqttProperties properties) {}

  /** Its sockets lead to the path, whatever address Paho dials. */
  static class UnixSockets extends SocketFactory {
    private final String path;

    UnixSockets(String path) { this.path = path; }

    public Socket createSocket() throws IOException {
      SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(path));
      // The streams of Channels would not write while a read waits.
      return new Socket() {
        public void connect(SocketAddress any, int timeoutMs) {}
        public void setSoTimeout(int timeoutMs) {}
        public void close() throws IOException { channel.close(); }
        public InputStream getInputStream() {
          return new InputStream() {
            public int read() throws IOException {
              ByteBuffer one = ByteBuffer.allocate(1);
              return channel.read(one) < 0 ? -1 : one.get(0) & 0xff;
            }
          };
        }
        public OutputStream getOutputStream() {
          return new OutputStream() {
            public void write(int one) throws IOException { channel.write(ByteBuffer.wrap(new byte[] {(byte) one})); }
          };
        }
      };
    }
    public Socket createSocket(String host, int port) throws IOException { return createSocket(); }
    public Socket createSocket(InetAddress host, int port) throws IOException { return createSocket(); }
    public Socket createSocket(String host, int port, InetAddress from, int own) throws IOException { return createSocket(); }
    public Socket createSocket(InetAddress host, int port, InetAddress from, int own) throws IOException { return createSocket(); }
  }

  static IMqttToken begin(String[] words) throws MqttException {
    MqttAsyncClient client = clients.get(words[0]);
    switch (words[1]) {
      case "connect":
        boolean isPath = words[2].startsWith("/");
        client = new MqttAsyncClient("tcp://127.0.0.1:" + (isPath ? "1" : words[2]), words[3], new MemoryPersistence());
        clients.put(words[0], client);
        client.setCallback(new MqttPuppet(words[0]));
        MqttConnectionOptions options = new MqttConnectionOptions();
        if (isPath) options.setSocketFactory(new UnixSockets(words[2]));
        if (words.length > 4) {
          options.setUserName(words[4]);
          options.setPassword(words[5].getBytes());
        }
        return client.connect(options);
      case "subscribe":
        return client.subscribe(words[2], Integer.parseInt(words[3]));
      case "publish":
        return client.publish(words[2], words[3].getBytes(), 1, words[4].equals("1"));
      default:
        return client.disconnect(0);
    }
  }

  public static void main(String[] arguments) {
    for (Scanner lines = new Scanner(System.in); lines.hasNextLine();) {
      String[] words = lines.nextLine().split(" ");
      int code;
      try {
        IMqttToken token = begin(words);
        token.waitForCompletion();
        int[] codes = token.getReasonCodes();
        code = codes == null || codes.length == 0 ? 0 : codes[0];
      } catch (MqttException refusal) {
        code = refusal.getReasonCode();
      }
      System.out.println(words[0] + " answer " + code);
    }
    System.exit(0);
  }
}
