import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import java.util.stream.*;
import org.apache.rocketmq.client.apis.*;
import org.apache.rocketmq.client.apis.consumer.*;
import org.apache.rocketmq.client.apis.message.*;
import org.apache.rocketmq.client.apis.producer.*;

/** Jobs for Java's gRPC client, with its default settings. Those include TLS. */
public class Main {
  static final String PREFIX = System.getenv("TOPIC") + "-";
  static final ClientServiceProvider provider = ClientServiceProvider.loadService();
  static final ClientConfiguration configuration = ClientConfiguration.newBuilder().setEndpoints(System.getenv("ROCKETMQ_ENDPOINTS")).build();
  static Producer producer;

  interface Job {
    /** @param name the job's topic and consumer group. */
    void run(String name) throws Exception;
  }

  public static void main(String[] arguments) throws Exception {
    producer = provider.newProducerBuilder().setClientConfiguration(configuration).setTopics(PREFIX + "sends").build();
    Map<String, Job> jobs = new LinkedHashMap<>();
    jobs.put("sends", Main::sends);
    jobs.put("ordered", Main::ordered);
    jobs.put("sql", Main::sql);
    jobs.put("retry", Main::retry);
    jobs.put("delay", Main::delay);
    jobs.put("transactions", Main::transactions);
    jobs.put("pop", Main::pop);
    jobs.put("slow", Main::slow);
    ExecutorService threads = Executors.newCachedThreadPool();
    Map<String, Future<?>> running = new LinkedHashMap<>();
    jobs.forEach((name, job) -> running.put(name, threads.submit(() -> { job.run(PREFIX + name); return null; })));
    int failed = 0;
    for (var job : running.entrySet()) {
      try {
        job.getValue().get();
        System.out.println("ok " + job.getKey());
      } catch (ExecutionException error) {
        System.out.println("FAILED " + job.getKey() + ": " + error.getCause());
        failed += 1;
      }
    }
    Runtime.getRuntime().halt(failed);
  }

  static void sends(String name) throws Exception {
    String large = "x".repeat(3_000_000);
    producer.send(message(name, "sync").build());
    producer.sendAsync(message(name, "async").build()).get();
    producer.send(message(name, large).build());
    producer.send(message(name, "filtered").setTag("other").build());
    var inbox = consume(name, new FilterExpression("wanted || unused"), received -> true);
    expect(true, Set.of("sync", "async", large).equals(new HashSet<>(bodies(take(inbox, 3)))));
    expect(null, inbox.poll(1, TimeUnit.SECONDS));
  }

  static void ordered(String name) throws Exception {
    for (int at = 0; at < 100; at += 1) producer.send(message(name, "" + at).setMessageGroup("group-" + at % 2).build());
    var inbox = consume(name, FilterExpression.SUB_ALL, received -> !bodyOf(received).equals("10") || received.getDeliveryAttempt() > 1);
    var even = bodies(take(inbox, 100)).stream().map(Integer::valueOf).filter(number -> number % 2 == 0).collect(Collectors.toList());
    expect(IntStream.range(0, 50).mapToObj(at -> 2 * at).collect(Collectors.toList()), even);
  }

  static void sql(String name) throws Exception {
    for (int price = 5; price < 15; price += 1) producer.send(message(name, "" + price).addProperty("price", "" + price).build());
    var inbox = consume(name, new FilterExpression("price BETWEEN 9 AND 11", FilterExpressionType.SQL92), received -> true);
    expect(Set.of("9", "10", "11"), new HashSet<>(bodies(take(inbox, 3))));
    expect(null, inbox.poll(1, TimeUnit.SECONDS));
  }

  static void retry(String name) throws Exception {
    MessageId id = producer.send(message(name, "fails once").build()).getMessageId();
    MessageView again = take(consume(name, FilterExpression.SUB_ALL, received -> received.getDeliveryAttempt() > 1), 1).get(0);
    expect(List.of(id, 2, List.of("key")), List.of(again.getMessageId(), again.getDeliveryAttempt(), List.copyOf(again.getKeys())));
  }

  static void delay(String name) throws Exception {
    var inbox = consume(name, FilterExpression.SUB_ALL, received -> true);
    long dueMs = System.currentTimeMillis() + 5000;
    producer.send(message(name, "timed").setDeliveryTimestamp(dueMs).build());
    expect(Optional.of(dueMs), take(inbox, 1).get(0).getDeliveryTimestamp());
    expect(true, System.currentTimeMillis() >= dueMs - 1000); // RocketMQ rounds the time down to a second.
  }

  /** The producer that has abandoned its transactions is gone when the broker asks. Another one of the topic answers. */
  static void transactions(String name) throws Exception {
    var inbox = consume(name, FilterExpression.SUB_ALL, received -> true);
    ProducerBuilder builder = provider.newProducerBuilder().setClientConfiguration(configuration).setTopics(name)
        .setTransactionChecker(half -> bodyOf(half).endsWith("then rolled back") ? TransactionResolution.ROLLBACK : TransactionResolution.COMMIT);
    try (Producer first = builder.build()) {
      for (String body : List.of("rolled back", "committed", "abandoned, then rolled back", "abandoned, then committed")) {
        Transaction transaction = first.beginTransaction();
        first.send(message(name, body).build(), transaction);
        if (body.equals("committed")) transaction.commit();
        if (body.equals("rolled back")) transaction.rollback();
      }
    }
    builder.build();
    expect(Set.of("committed", "abandoned, then committed"), new HashSet<>(bodies(take(inbox, 2))));
    expect(null, inbox.poll(2, TimeUnit.SECONDS));
  }

  static void pop(String name) throws Exception {
    producer.send(message(name, "popped").build());
    SimpleConsumer consumer = provider.newSimpleConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(name)
        .setAwaitDuration(Duration.ofSeconds(15)).setSubscriptionExpressions(Map.of(name, FilterExpression.SUB_ALL)).build();
    consumer.changeInvisibleDuration(consumer.receive(16, Duration.ofHours(1)).get(0), Duration.ofSeconds(1));
    MessageView again = consumer.receive(16, Duration.ofSeconds(10)).get(0);
    expect(2, again.getDeliveryAttempt());
    consumer.ack(again);
    expect(List.of(), consumer.receive(16, Duration.ofSeconds(10)));
  }

  /** A push consumer may take longer than its lease of 60 s, because the broker renews it. */
  static void slow(String name) throws Exception {
    producer.send(message(name, "slow").build());
    var inbox = consume(name, FilterExpression.SUB_ALL, received ->
        received.getDeliveryAttempt() > 1 || new CompletableFuture<Boolean>().completeOnTimeout(true, 66, TimeUnit.SECONDS).join());
    expect(1, take(inbox, 1).get(0).getDeliveryAttempt());
  }

  static MessageBuilder message(String topic, String body) {
    return provider.newMessageBuilder().setTopic(topic).setTag("wanted").setKeys("key").setBody(body.getBytes());
  }

  /** @return the messages that were consumed with success. */
  static BlockingQueue<MessageView> consume(String name, FilterExpression filter, Predicate<MessageView> succeeds) throws Exception {
    BlockingQueue<MessageView> inbox = new LinkedBlockingQueue<>();
    provider.newPushConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(name).setSubscriptionExpressions(Map.of(name, filter))
        .setMessageListener(received -> succeeds.test(received) && inbox.add(received) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE).build();
    return inbox;
  }

  static List<MessageView> take(BlockingQueue<MessageView> inbox, int count) throws Exception {
    List<MessageView> taken = new ArrayList<>();
    while (taken.size() < count) taken.add(Objects.requireNonNull(inbox.poll(100, TimeUnit.SECONDS), "only " + taken.size() + " messages came"));
    return taken;
  }

  static String bodyOf(MessageView message) {
    return StandardCharsets.UTF_8.decode(message.getBody()).toString();
  }

  static List<String> bodies(List<MessageView> messages) {
    return messages.stream().map(Main::bodyOf).collect(Collectors.toList());
  }

  static void expect(Object wanted, Object found) {
    if (!Objects.equals(wanted, found)) throw new AssertionError("expected " + wanted + ", but found " + found);
  }
}
