// Braid, Apache-2.0.
//
// Reads tables with Iceberg's Java library. Each line of its input is a request in JSON, and gets a line as its answer.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.hadoop.HadoopTables;
import org.apache.iceberg.io.CloseableIterable;
import org.apache.iceberg.rest.RESTCatalog;
import org.apache.iceberg.util.ByteBuffers;
import org.apache.iceberg.util.DateTimeUtil;

public class TableReader {
  public static void main(String[] arguments) throws Exception {
    ObjectMapper mapper = new ObjectMapper();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      Object answer;
      try {
        answer = Map.of("rows", read(mapper.readTree(line)));
      } catch (Exception | LinkageError failure) {
        failure.printStackTrace();
        answer = Map.of("error", failure.toString());
      }
      System.out.write(mapper.writeValueAsBytes(answer));
      System.out.println();
    }
  }

  static List<Object> read(JsonNode request) throws Exception {
    if (request.hasNonNull("folder")) {
      return scan(new HadoopTables(new Configuration()).load(request.get("folder").asText()), request);
    }
    Map<String, String> properties = new HashMap<>();
    request.get("properties").properties().forEach(each -> properties.put(each.getKey(), each.getValue().asText()));
    try (RESTCatalog catalog = new RESTCatalog()) {
      catalog.setConf(new Configuration());
      catalog.initialize("lake", properties);
      return scan(catalog.loadTable(TableIdentifier.parse(request.get("table").asText())), request);
    }
  }

  static List<Object> scan(Table table, JsonNode request) throws Exception {
    IcebergGenerics.ScanBuilder scan = IcebergGenerics.read(table);
    if (request.hasNonNull("snapshot")) scan = scan.useSnapshot(request.get("snapshot").asLong());
    if (request.hasNonNull("at_least")) {
      JsonNode column = request.get("at_least").get(0), value = request.get("at_least").get(1);
      scan = scan.where(
          Expressions.greaterThanOrEqual(column.asText(), value.isTextual() ? value.asText() : (Object) value.asLong()));
    }
    List<Object> rows = new ArrayList<>();
    try (CloseableIterable<Record> records = scan.build()) {
      for (Record each : records) rows.add(plain(each));
    }
    return rows;
  }

  /** The same form as `plain` of connect_iceberg_case.py. */
  static Object plain(Object value) {
    if (value instanceof Record record) {
      Map<String, Object> fields = new HashMap<>();
      for (var field : record.struct().fields()) fields.put(field.name(), plain(record.getField(field.name())));
      return fields;
    }
    if (value instanceof Map<?, ?> map) {
      Map<Object, Object> entries = new HashMap<>();
      map.forEach((key, each) -> entries.put(key, plain(each)));
      return entries;
    }
    if (value instanceof List<?> list) return list.stream().map(TableReader::plain).toList();
    if (value instanceof OffsetDateTime time) return DateTimeUtil.microsFromTimestamptz(time) + "us UTC";
    if (value instanceof LocalDateTime time) return DateTimeUtil.microsFromTimestamp(time) + "us";
    if (value instanceof LocalTime time) return DateTimeUtil.microsFromTime(time) + "us of the day";
    if (value instanceof LocalDate day) return day.toString();
    if (value instanceof BigDecimal number) return "decimal " + number.toPlainString();
    if (value instanceof ByteBuffer bytes) return "0x" + HexFormat.of().formatHex(ByteBuffers.toByteArray(bytes));
    return value;
  }
}
