// Changes a topic with Kafka's own client: TopicAdmin BROKER TOPIC OPERATION [NUMBER] [GROUP]
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

public class TopicAdmin {
  public static void main(String[] arguments) throws Exception {
    String topic = arguments[1];
    TopicPartition first = new TopicPartition(topic, 0);
    int number = arguments.length > 3 ? Integer.parseInt(arguments[3]) : 0;
    try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", arguments[0]))) {
      var done = switch (arguments[2]) {
        case "create" -> admin.createTopics(List.of(new NewTopic(topic, number, (short) 1))).all();
        case "delete" -> admin.deleteTopics(List.of(topic)).all();
        case "grow" -> admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(number))).all();
        case "empty" -> admin.deleteRecords(Map.of(first, RecordsToDelete.beforeOffset(-1))).all();
        case "commit" -> admin.alterConsumerGroupOffsets(arguments[4], Map.of(first, new OffsetAndMetadata(number))).all();
        default -> throw new IllegalArgumentException(arguments[2]);
      };
      done.get();
    }
  }
}
