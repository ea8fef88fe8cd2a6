import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.rabbitmq.client.amqp.*;
import com.rabbitmq.client.amqp.ConsumerBuilder.StreamOffsetSpecification;
import com.rabbitmq.client.amqp.Management.QueueType;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.UnaryOperator;

/** Jobs of RabbitMQ's AMQP 1.0 client for Java, with its default settings. With a queue as argument it is the worker that gets killed. */
public class Main {
  static final String NAME = System.getenv("TOPIC");
  static Connection connection;
  static Management management;

  public static void main(String[] args) throws Exception {
    try (Environment environment = new AmqpEnvironmentBuilder().build()) {
      connection = environment.connectionBuilder().host("127.0.0.1").port(Integer.parseInt(System.getenv("AMQP_PORT"))).build();
      if (args.length == 1) {
        connection.consumerBuilder().queue(args[0]).messageHandler((context, message) -> System.out.println("holding")).build();
        Thread.sleep(120_000);
        return;
      }
      management = connection.management();
      topology();
      workerDies();
      retries();
      delayedTask();
      requestAndReply();
      stream();
    }
  }

  static void topology() throws Exception {
    String name = NAME + " größe";
    management.exchange(name).type(Management.ExchangeType.TOPIC).declare();
    management.queue(name).maxLength(1).overflowStrategy(Management.OverflowStrategy.REJECT_PUBLISH).declare();
    management.binding().sourceExchange(name).destinationQueue(name).key("a.#").argument("n", 1).bind();
    Publisher publisher = connection.publisherBuilder().exchange(name).key("a.b").build();
    expect(Publisher.Status.ACCEPTED, send(publisher, publisher.message(bytes(1))));
    expect(Publisher.Status.REJECTED, send(publisher, publisher.message(bytes(2))));
    management.unbind().sourceExchange(name).destinationQueue(name).key("a.#").argument("n", 1).unbind();
    expect(Publisher.Status.RELEASED, send(publisher, publisher.message(bytes(3))));
    expect(1L, management.queuePurge(name).messageCount());
    management.queueDelete(name);
    management.exchangeDelete(name);
    try {
      connection.consumerBuilder().queue(name).messageHandler((context, message) -> {}).build();
      throw new AssertionError("a deleted queue got a consumer");
    } catch (AmqpException.AmqpEntityDoesNotExistException expected) {
      System.out.println("ok topology and outcomes");
    }
  }

  static void workerDies() throws Exception {
    String queue = management.queue(NAME + "-work").type(QueueType.QUORUM).declare().name();
    publish(queue, 1000);
    Process worker = new ProcessBuilder("java", "-cp", System.getProperty("java.class.path"), "Main.java", queue).start();
    try {
      expect("holding", new BufferedReader(new InputStreamReader(worker.getInputStream())).readLine());
    } finally {
      worker.destroyForcibly().waitFor();
    }
    BlockingQueue<Message> done = new LinkedBlockingQueue<>();
    Consumer consumer = connection.consumerBuilder().queue(queue).messageHandler(accepting(done)).build();
    Map<String, Long> failures = new HashMap<>();
    for (int i = 0; i < 1000; i++) {
      Message message = next(done);
      failures.put(text(message), message.deliveryCount());
    }
    expect(List.of(1000, 1L, 0L), List.of(failures.size(), failures.get("0"), failures.get("999")));
    consumer.pause();
    publish(queue, 1);
    expect(1L, management.queueInfo(queue).messageCount());
    consumer.unpause();
    next(done);
    consumer.close();
    management.queueDelete(queue);
    System.out.println("ok the jobs of a killed worker go to another, which can pause");
  }

  static void retries() throws Exception {
    String work = NAME + "-retried", wait = NAME + "-wait";
    management.queue(work).type(QueueType.QUORUM).deadLetterExchange("").deadLetterRoutingKey(wait).declare();
    management.queue(wait).messageTtl(Duration.ofMillis(100)).deadLetterExchange("").deadLetterRoutingKey(work).declare();
    BlockingQueue<Message> done = new LinkedBlockingQueue<>();
    Consumer consumer = connection.consumerBuilder().queue(work).messageHandler((context, message) -> {
      int attempt = ((Number) Objects.requireNonNullElse(message.annotation("x-opt-attempt"), 1)).intValue();
      if (attempt < 3) context.discard(Map.of("x-opt-attempt", attempt + 1));
      else accepting(done).handle(context, message);
    }).build();
    publish(work, 1);
    Message message = next(done);
    Object[] deaths = (Object[]) message.annotation("x-opt-deaths");
    expect(List.of(2, "rejected", wait), List.of(deaths.length, message.annotation("x-first-death-reason"), message.annotation("x-last-death-queue")));
    consumer.close();
    management.queueDelete(work);
    management.queueDelete(wait);
    System.out.println("ok retries over dead letters");
  }

  static void delayedTask() throws Exception {
    String due = management.queue(NAME + "-due").declare().name();
    String held = management.queue(NAME + "-held").deadLetterExchange("").deadLetterRoutingKey(due).declare().name();
    BlockingQueue<Message> done = new LinkedBlockingQueue<>();
    Consumer consumer = connection.consumerBuilder().queue(due).messageHandler(accepting(done)).build();
    Publisher publisher = connection.publisherBuilder().queue(held).build();
    long start = System.nanoTime();
    send(publisher, publisher.message(bytes(7)).ttl(Duration.ofMillis(500)));
    expect("7", text(next(done)));
    expect(true, System.nanoTime() - start >= 490_000_000L);
    consumer.close();
    management.queueDelete(due);
    management.queueDelete(held);
    System.out.println("ok delayed task");
  }

  static void requestAndReply() throws Exception {
    String queue = management.queue().exclusive(true).declare().name();
    Responder.Handler square = (context, request) -> {
      expect(true, context.isRequesterAlive(request));
      return context.message(bytes(Integer.parseInt(text(request)) * Integer.parseInt(text(request))));
    };
    try (Responder responder = connection.responderBuilder().requestQueue(queue).handler(square).build();
        Requester requester = connection.requesterBuilder().requestAddress().queue(queue).requester().build()) {
      for (int i = 0; i < 300; i++) expect(String.valueOf(i * i), text(requester.publish(requester.message(bytes(i))).get(30, SECONDS)));
    }
    System.out.println("ok request and reply");
  }

  static void stream() throws Exception {
    String queue = management.queue(NAME + "-stream").type(QueueType.STREAM).declare().name();
    publish(queue, 1000);
    expectStream(queue, options -> options.offset(StreamOffsetSpecification.FIRST), 0, 1, 1000);
    expectStream(queue, options -> options.offset(990), 990, 1, 10);
    expectStream(queue, options -> options.offset(0).filter().subject("even").stream(), 0, 2, 500);
    expectStream(queue, options -> options.offset(0).filter().sql("n % 100 = 1 AND p.subject LIKE 'o%'").stream(), 1, 100, 10);
    management.queueDelete(queue);
    System.out.println("ok stream with offsets and filters");
  }

  static void expectStream(String queue, UnaryOperator<ConsumerBuilder.StreamOptions> options, long first, int step, int count) throws Exception {
    BlockingQueue<Message> read = new LinkedBlockingQueue<>();
    try (Consumer consumer = options.apply(connection.consumerBuilder().queue(queue).stream()).builder().messageHandler(accepting(read)).build()) {
      for (int i = 0; i < count; i++) expect(first + (long) i * step, next(read).annotation("x-stream-offset"));
    }
  }

  static void publish(String queue, int count) throws Exception {
    BlockingQueue<Publisher.Status> outcomes = new LinkedBlockingQueue<>();
    try (Publisher publisher = connection.publisherBuilder().queue(queue).build()) {
      for (int i = 0; i < count; i++) {
        Message message = publisher.message(bytes(i)).property("n", i).subject(i % 2 == 0 ? "even" : "odd");
        publisher.publish(message, context -> outcomes.add(context.status()));
      }
      for (int i = 0; i < count; i++) expect(Publisher.Status.ACCEPTED, next(outcomes));
    }
  }

  static Publisher.Status send(Publisher publisher, Message message) throws Exception {
    BlockingQueue<Publisher.Status> outcome = new LinkedBlockingQueue<>();
    publisher.publish(message, context -> outcome.add(context.status()));
    return next(outcome);
  }

  static Consumer.MessageHandler accepting(BlockingQueue<Message> into) {
    return (context, message) -> {
      context.accept();
      into.add(message);
    };
  }

  static <T> T next(BlockingQueue<T> queue) throws Exception {
    return Objects.requireNonNull(queue.poll(60, SECONDS), "nothing came for a minute");
  }

  static byte[] bytes(int number) {
    return String.valueOf(number).getBytes(UTF_8);
  }

  static String text(Message message) {
    return new String(message.body(), UTF_8);
  }

  static void expect(Object expected, Object actual) {
    if (!expected.equals(actual)) throw new AssertionError("expected " + expected + ", but got " + actual);
  }
}
