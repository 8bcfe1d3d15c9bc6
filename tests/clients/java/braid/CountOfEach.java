// Braid, Apache-2.0.
package braid;

import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/** Like LargestOfEach, but it counts the records of each name: one that is taken twice, or not at all, shows. */
final class CountOfEach {
  private CountOfEach() {}

  /** Arguments: application, topic to read, topic to write, directory. */
  public static void main(String[] arguments) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(arguments[1])
        .groupBy((key, value) -> value.substring(0, value.indexOf('=')), Grouped.as("by-name"))
        .count(Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counts")).withCachingDisabled())
        .toStream().map((name, count) -> org.apache.kafka.streams.KeyValue.pair(name, name + "=" + count)).to(arguments[2]);
    String texts = Serdes.StringSerde.class.getName();
    Properties settings = Broker.properties("application.id", arguments[0], "state.dir", arguments[3],
        "default.key.serde", texts, "default.value.serde", texts, "processing.guarantee", "exactly_once_v2",
        "replication.factor", 1, "group.instance.id", arguments[0]);
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
