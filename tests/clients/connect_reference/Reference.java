// Braid, Apache-2.0.
//
// Does with records what a Kafka Connect worker does. Each line of the input is a request in JSON.
// With `records`, it converts and transforms them as for a sink, and answers in one line.
// Without, it starts Debezium, which appends a line for each event to the file `output`.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.data.Field;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

public class Reference {
  static final ObjectMapper JSON = new ObjectMapper();

  record Step(Transformation<SinkRecord> transform, Predicate<SinkRecord> predicate, boolean negates) {}

  static Map<String, String> below(JsonNode config, String prefix) {
    Map<String, String> found = new HashMap<>();
    for (Map.Entry<String, JsonNode> each : config.properties())
      if (each.getKey().startsWith(prefix)) found.put(each.getKey().substring(prefix.length()), each.getValue().asText());
    return found;
  }

  @SuppressWarnings("unchecked")
  static <T> T instance(String name) throws Exception {
    return (T) Class.forName(name).getConstructor().newInstance();
  }

  static List<Step> steps(JsonNode config) throws Exception {
    List<Step> steps = new ArrayList<>();
    for (String name : config.path("transforms").asText().split(",")) {
      if (name.isEmpty()) continue;
      Map<String, String> options = below(config, "transforms." + name + ".");
      Transformation<SinkRecord> transform = instance(options.remove("type"));
      boolean negates = Boolean.parseBoolean(options.remove("negate"));
      Map<String, String> ofPredicate = below(config, "predicates." + options.remove("predicate") + ".");
      Predicate<SinkRecord> predicate = ofPredicate.isEmpty() ? null : instance(ofPredicate.get("type"));
      if (predicate != null) predicate.configure(ofPredicate);
      transform.configure(options);
      steps.add(new Step(transform, predicate, negates));
    }
    return steps;
  }

  static JsonConverter converter(Map<String, String> options) {
    JsonConverter converter = new JsonConverter();
    converter.configure(options, false);
    return converter;
  }

  /** What a JDBC sink would bind: bytes in hexadecimal, and dates and times in milliseconds. */
  static Map<String, Object> columns(Struct row) {
    Map<String, Object> columns = new HashMap<>();
    for (Field field : row.schema().fields()) {
      Object value = row.get(field);
      if (value instanceof ByteBuffer buffer) value = buffer.array();
      if (value instanceof byte[] bytes) value = HexFormat.of().formatHex(bytes);
      if (value instanceof BigDecimal number) value = number.toPlainString();
      if (value instanceof java.util.Date date) value = date.getTime();
      if (!(value instanceof Struct)) columns.put(field.name(), value);
    }
    return columns;
  }

  static List<Map<String, Object>> transform(JsonNode config, JsonNode records) throws Exception {
    JsonConverter reader = converter(below(config, "value.converter."));
    JsonConverter writer = converter(Map.of("schemas.enable", "false"));
    List<Step> steps = steps(config);
    List<Map<String, Object>> results = new ArrayList<>();
    for (JsonNode given : records) {
      Map<String, Object> result = new HashMap<>();
      try {
        String topic = config.get("topics").asText(), text = given.get("value").textValue();
        SchemaAndValue value = reader.toConnectData(topic, text == null ? null : text.getBytes(StandardCharsets.UTF_8));
        SinkRecord record = new SinkRecord(topic, 0, null, null, value.schema(), value.value(), results.size(),
                                           given.get("timestamp").asLong(), TimestampType.CREATE_TIME);
        for (Step step : steps)
          if (record != null && (step.predicate == null || step.predicate.test(record) != step.negates))
            record = step.transform.apply(record);
        if (record != null) {
          byte[] json = writer.fromConnectData(topic, record.valueSchema(), record.value());
          result.put("topic", record.topic());
          result.put("value", record.value() == null ? null : new String(json, StandardCharsets.UTF_8));
          if (record.value() instanceof Struct row) result.put("columns", columns(row));
        }
      } catch (RuntimeException error) {
        result.put("error", error.toString());
      }
      results.add(result);
    }
    return results;
  }

  static void startDebezium(JsonNode config, String output) throws Exception {
    Properties properties = new Properties();
    properties.putAll(below(config, ""));
    properties.put("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
    PrintStream file = new PrintStream(new FileOutputStream(output), true, StandardCharsets.UTF_8);
    new Thread(DebeziumEngine.create(Json.class).using(properties).notifying(event -> {
      file.println(JSON.createArrayNode().add(event.destination()).add(event.key()).add(event.value()));
    }).using((isSuccess, message, error) -> file.println(JSON.createArrayNode().add("ended").add(message).addNull()))
        .build()).start();
  }

  public static void main(String[] arguments) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    PrintStream output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      JsonNode request = JSON.readTree(line);
      if (request.has("records"))
        output.println(JSON.writeValueAsString(transform(request.get("config"), request.get("records"))));
      else
        startDebezium(request.get("config"), request.get("output").asText());
    }
    Runtime.getRuntime().halt(0);
  }
}
