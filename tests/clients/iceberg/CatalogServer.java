// Braid, Apache-2.0.
//
// A REST catalog on the loopback address. Iceberg's own handlers check and apply each request, and keep the tables in
// memory. Its argument is the port. A token from the client credentials "braid:a-secret" is good for 20 requests.
import com.fasterxml.jackson.annotation.JsonAutoDetect;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.exceptions.CommitFailedException;
import org.apache.iceberg.exceptions.NoSuchNamespaceException;
import org.apache.iceberg.exceptions.NoSuchTableException;
import org.apache.iceberg.exceptions.NotAuthorizedException;
import org.apache.iceberg.inmemory.InMemoryCatalog;
import org.apache.iceberg.rest.CatalogHandlers;
import org.apache.iceberg.rest.RESTCatalogProperties.SnapshotMode;
import org.apache.iceberg.rest.RESTSerializers;
import org.apache.iceberg.rest.requests.CreateNamespaceRequest;
import org.apache.iceberg.rest.requests.CreateTableRequest;
import org.apache.iceberg.rest.requests.UpdateTableRequest;

public class CatalogServer {
  static final ObjectMapper MAPPER = new ObjectMapper();
  static final InMemoryCatalog CATALOG = new InMemoryCatalog();
  static int tokens = 0, uses = 0;

  public static void main(String[] arguments) throws IOException {
    MAPPER.setVisibility(PropertyAccessor.FIELD, JsonAutoDetect.Visibility.ANY);
    MAPPER.configure(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, false);
    MAPPER.setPropertyNamingStrategy(new PropertyNamingStrategies.KebabCaseStrategy());
    RESTSerializers.registerAll(MAPPER);
    CATALOG.initialize("other", Map.of());
    var address = new InetSocketAddress(InetAddress.getByName("127.0.0.1"), Integer.parseInt(arguments[0]));
    HttpServer server = HttpServer.create(address, 0);
    server.createContext("/", CatalogServer::serve);
    server.start();
  }

  static void serve(HttpExchange exchange) throws IOException {
    int status = 200;
    Object answer;
    try {
      answer = answer(exchange, exchange.getRequestBody().readAllBytes());
    } catch (Exception failure) {
      status = failure instanceof NoSuchTableException || failure instanceof NoSuchNamespaceException ? 404
          : failure instanceof CommitFailedException ? 409 : failure instanceof NotAuthorizedException ? 401 : 400;
      answer = Map.of("error", Map.of("message", failure.toString(), "type", "Failure", "code", status));
    }
    byte[] body = MAPPER.writeValueAsBytes(answer);
    exchange.getResponseHeaders().add("Content-Type", "application/json");
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  static Object answer(HttpExchange exchange, byte[] body) throws IOException {
    String path = exchange.getRequestURI().getPath();
    if (path.equals("/v1/oauth/tokens")) {
      if (!List.of(new String(body).split("&")).containsAll(List.of("client_id=braid", "client_secret=a-secret"))) {
        throw new NotAuthorizedException("wrong credentials");
      }
      uses = 0;
      return Map.of("access_token", "token-" + ++tokens, "token_type", "bearer");
    }
    String given = exchange.getRequestHeaders().getFirst("Authorization");
    if (!"Bearer of-the-test".equals(given) && (!("Bearer token-" + tokens).equals(given) || ++uses > 20)) {
      throw new NotAuthorizedException("the token has expired");
    }
    if (path.equals("/v1/config")) return Map.of("defaults", Map.of(), "overrides", Map.of("prefix", "house"));
    if (path.equals("/v1/house/namespaces")) {
      return CatalogHandlers.createNamespace(CATALOG, MAPPER.readValue(body, CreateNamespaceRequest.class));
    }
    String[] parts = path.substring("/v1/house/namespaces/".length()).split("/");
    Namespace namespace = Namespace.of(parts[0].split("\u001f"));
    if (parts.length == 2) {
      return CatalogHandlers.createTable(CATALOG, namespace, MAPPER.readValue(body, CreateTableRequest.class));
    }
    TableIdentifier table = TableIdentifier.of(namespace, parts[2]);
    if (exchange.getRequestMethod().equals("GET")) return CatalogHandlers.loadTable(CATALOG, table, SnapshotMode.ALL);
    return CatalogHandlers.updateTable(CATALOG, table, MAPPER.readValue(body, UpdateTableRequest.class));
  }
}
