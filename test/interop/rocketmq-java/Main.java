import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import java.util.stream.*;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.message.*;

/** Jobs for Java's remoting client, with its default settings. What only version 5 has is called by reflection. */
public class Main {
  static final String PREFIX = System.getenv("TOPIC") + "-";
  static final boolean IS_5 = Arrays.stream(Message.class.getMethods()).anyMatch(method -> method.getName().equals("setDelayTimeMs"));
  static final DefaultMQProducer producer = new DefaultMQProducer(PREFIX + "producers");

  interface Job {
    /** @param name the job's topic and consumer group. */
    void run(String name) throws Exception;
  }

  public static void main(String[] arguments) throws Exception {
    producer.start();
    Map<String, Job> jobs = new LinkedHashMap<>();
    jobs.put("sends", Main::sends);
    jobs.put("ordered", Main::ordered);
    jobs.put("sql", Main::sql);
    jobs.put("retry", Main::retry);
    jobs.put("delay", Main::delay);
    jobs.put("transactions", Main::transactions);
    jobs.put("reply", Main::reply);
    jobs.put("lite", Main::lite);
    if (IS_5) jobs.put("pop", Main::pop);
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
    System.exit(failed);
  }

  static void sends(String name) throws Exception {
    String large = "x".repeat(100_000); // The client compresses it.
    producer.send(message(name, "sync"));
    CompletableFuture<SendResult> sent = new CompletableFuture<>();
    producer.send(message(name, "async"), new SendCallback() {
      public void onSuccess(SendResult result) { sent.complete(result); }
      public void onException(Throwable error) { sent.completeExceptionally(error); }
    });
    expect(SendStatus.SEND_OK, sent.get().getSendStatus());
    producer.sendOneway(message(name, "one-way"));
    producer.send(List.of(message(name, "batch-1"), message(name, "batch-2")));
    producer.send(message(name, large));
    producer.send(new Message(name, "other", "filtered".getBytes()));
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(name);
    consumer.subscribe(name, "wanted || unused");
    var inbox = consume(consumer, received -> true);
    expect(Set.of("sync", "async", "one-way", "batch-1", "batch-2", large), new HashSet<>(bodies(take(inbox, 6))));
    expect(null, inbox.poll(1, TimeUnit.SECONDS));
    expect(SendStatus.SEND_OK, producer.send(message(name + "-created", "first")).getSendStatus());
  }

  static void ordered(String name) throws Exception {
    for (int at = 0; at < 100; at += 1) producer.send(message(name, "" + at), (queues, sent, key) -> queues.get((int) key), at % 2);
    BlockingQueue<MessageExt> inbox = new LinkedBlockingQueue<>();
    DefaultMQPushConsumer consumer = subscribed(name, name);
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      if (bodies(messages).contains("10") && messages.get(0).getReconsumeTimes() == 0) return ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
      inbox.addAll(messages);
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
    var even = bodies(take(inbox, 100)).stream().map(Integer::valueOf).filter(number -> number % 2 == 0).collect(Collectors.toList());
    expect(IntStream.range(0, 50).mapToObj(at -> 2 * at).collect(Collectors.toList()), even);
  }

  static void sql(String name) throws Exception {
    for (int price = 5; price < 15; price += 1) {
      Message message = message(name, "" + price);
      message.putUserProperty("price", "" + price);
      producer.send(message);
    }
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(name);
    consumer.subscribe(name, MessageSelector.bySql("TAGS IN ('wanted') AND price BETWEEN 9 AND 11 AND region IS NULL"));
    var inbox = consume(consumer, received -> true);
    long startedMs = System.currentTimeMillis();
    List<MessageExt> messages = take(inbox, 1);
    System.out.println("ok the first message of an SQL consumer came after " + (System.currentTimeMillis() - startedMs) + " ms");
    messages.addAll(take(inbox, 2));
    expect(Set.of("9", "10", "11"), new HashSet<>(bodies(messages)));
    expect(null, inbox.poll(1, TimeUnit.SECONDS));
  }

  static void retry(String name) throws Exception {
    expectRetry(name, subscribed(name, name));
  }

  static void pop(String name) throws Exception {
    DefaultMQPushConsumer consumer = subscribed(name, name);
    DefaultMQPushConsumer.class.getMethod("setClientRebalance", boolean.class).invoke(consumer, false);
    expect(true, expectRetry(name, consumer).getProperty("POP_CK") != null);
  }

  static MessageExt expectRetry(String name, DefaultMQPushConsumer consumer) throws Exception {
    String id = producer.send(message(name, "fails once")).getMsgId();
    MessageExt again = take(consume(consumer, received -> received.getReconsumeTimes() > 0), 2).get(1);
    expect(List.of(id, name, 1, "key"), List.of(again.getMsgId(), again.getTopic(), again.getReconsumeTimes(), again.getKeys()));
    return again;
  }

  static void delay(String name) throws Exception {
    var inbox = consume(subscribed(name, name), received -> true);
    for (String body : IS_5 ? List.of("timed", "recalled") : List.<String>of()) {
      Message timed = message(name, body);
      Message.class.getMethod("setDelayTimeMs", long.class).invoke(timed, 8000);
      Object handle = SendResult.class.getMethod("getRecallHandle").invoke(producer.send(timed));
      if (body.equals("recalled")) DefaultMQProducer.class.getMethod("recallMessage", String.class, String.class).invoke(producer, name, handle);
    }
    Message message = message(name, "level 3");
    message.setDelayTimeLevel(3);
    long sentMs = System.currentTimeMillis();
    producer.send(message);
    expect(IS_5 ? List.of("timed", "level 3") : List.of("level 3"), bodies(take(inbox, IS_5 ? 2 : 1)));
    expect(true, System.currentTimeMillis() >= sentMs + 10_000);
  }

  /** The producer that has abandoned its transactions is gone when the broker asks. Another one of its group answers. */
  static void transactions(String name) throws Exception {
    var inbox = consume(subscribed(name, name), received -> true);
    TransactionMQProducer first = transactional(name);
    first.sendMessageInTransaction(message(name, "rolled back"), LocalTransactionState.ROLLBACK_MESSAGE);
    first.sendMessageInTransaction(message(name, "abandoned, then rolled back"), LocalTransactionState.UNKNOW);
    first.sendMessageInTransaction(message(name, "abandoned, then committed"), LocalTransactionState.UNKNOW);
    first.shutdown();
    transactional(name).sendMessageInTransaction(message(name, "committed"), LocalTransactionState.COMMIT_MESSAGE);
    expect(Set.of("committed", "abandoned, then committed"), new HashSet<>(bodies(take(inbox, 2))));
    expect(null, inbox.poll(2, TimeUnit.SECONDS));
  }

  static TransactionMQProducer transactional(String group) throws Exception {
    TransactionMQProducer transactional = new TransactionMQProducer(group);
    transactional.setTransactionListener(new TransactionListener() {
      public LocalTransactionState executeLocalTransaction(Message message, Object state) { return (LocalTransactionState) state; }
      public LocalTransactionState checkLocalTransaction(MessageExt message) {
        return new String(message.getBody()).endsWith("then rolled back") ? LocalTransactionState.ROLLBACK_MESSAGE : LocalTransactionState.COMMIT_MESSAGE;
      }
    });
    transactional.start();
    return transactional;
  }

  static void reply(String name) throws Exception {
    consume(subscribed(name, name), request -> {
      try {
        return producer.send(MessageUtil.createReplyMessage(request, "pong".getBytes())) != null;
      } catch (Exception error) {
        throw new RuntimeException(error);
      }
    });
    DefaultMQProducer requester = new DefaultMQProducer(name);
    requester.start();
    expect("pong", new String(requester.request(message(name, "ping"), 60_000).getBody()));
  }

  static void lite(String name) throws Exception {
    MessageQueue queue = producer.send(message(name, "polled")).getMessageQueue();
    DefaultLitePullConsumer consumer = new DefaultLitePullConsumer(name);
    consumer.start();
    consumer.assign(List.of(queue));
    expect(List.of("polled"), bodies(consumer.poll(60_000)));
    consumer.seekToBegin(queue);
    expect(List.of("polled"), bodies(consumer.poll(60_000)));
  }

  static Message message(String topic, String body) {
    return new Message(topic, "wanted", "key", body.getBytes());
  }

  static DefaultMQPushConsumer subscribed(String group, String topic) throws Exception {
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group);
    consumer.subscribe(topic, "*");
    return consumer;
  }

  static BlockingQueue<MessageExt> consume(DefaultMQPushConsumer consumer, Predicate<MessageExt> succeeds) throws Exception {
    BlockingQueue<MessageExt> inbox = new LinkedBlockingQueue<>();
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      inbox.addAll(messages);
      return succeeds.test(messages.get(0)) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
    });
    consumer.start();
    return inbox;
  }

  static List<MessageExt> take(BlockingQueue<MessageExt> inbox, int count) throws Exception {
    List<MessageExt> taken = new ArrayList<>();
    while (taken.size() < count) taken.add(Objects.requireNonNull(inbox.poll(100, TimeUnit.SECONDS), "only " + taken.size() + " messages came"));
    return taken;
  }

  static List<String> bodies(List<MessageExt> messages) {
    return messages.stream().map(message -> new String(message.getBody())).collect(Collectors.toList());
  }

  static void expect(Object wanted, Object found) {
    if (!Objects.equals(wanted, found)) throw new AssertionError("expected " + wanted + ", but found " + found);
  }
}
