import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.springframework.amqp.AmqpRejectAndDontRequeueException;
import org.springframework.amqp.core.*;
import org.springframework.amqp.rabbit.AsyncRabbitTemplate;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.SimpleMessageListenerContainer;
import org.springframework.amqp.rabbit.listener.adapter.MessageListenerAdapter;
import org.springframework.amqp.rabbit.listener.adapter.ReplyingMessageListener;

/** Spring AMQP's template, admin and listener containers at their usual jobs. */
public class Main {
  static final int WAIT_SECONDS = 60;
  static final String PREFIX = System.getenv("TOPIC") + ".";
  static final CachingConnectionFactory factory = connect();
  static final RabbitAdmin admin = new RabbitAdmin(factory);
  static final RabbitTemplate template = new RabbitTemplate(factory);
  static final List<SimpleMessageListenerContainer> containers = new ArrayList<>();
  static final List<String> queues = new ArrayList<>();

  public static void main(String[] arguments) {
    try {
      if (arguments.length > 0) dieAtFirstMessage(arguments[0]);
      confirmsAndReturns();
      requestAndReply();
      retriesOverDeadLetters();
      poisonMessage();
      transactions();
      stream();
      workerThatDies();
      containers.forEach(SimpleMessageListenerContainer::stop);
      queues.forEach(admin::deleteQueue);
      factory.destroy();
      System.exit(0);
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  static void confirmsAndReturns() throws Exception {
    var confirming = connect();
    confirming.setPublisherConfirmType(CachingConnectionFactory.ConfirmType.CORRELATED);
    confirming.setPublisherReturns(true);
    var sender = new RabbitTemplate(confirming);
    sender.setMandatory(true);
    var exchange = new TopicExchange(PREFIX + "orders", true, true);
    admin.declareExchange(exchange);
    var queue = declare(QueueBuilder.durable(PREFIX + "orders"));
    admin.declareBinding(BindingBuilder.bind(new Queue(queue)).to(exchange).with("order.#"));
    for (int number = 0; number < 100; number++) {
      var sent = new CorrelationData();
      sender.convertAndSend(exchange.getName(), number % 2 == 0 ? "order.new" : "other", "order " + number, sent);
      expect(true, sent.getFuture().get(WAIT_SECONDS, TimeUnit.SECONDS).isAck());
      expect(number % 2 == 1, sent.getReturned() != null);
    }
    var received = collect(queue, container -> {});
    for (int number = 0; number < 100; number += 2) expect("order " + number, text(take(received)));
    confirming.destroy();
    System.out.println("ok confirms, returns and order");
  }

  static void requestAndReply() throws Exception {
    var queue = declare(QueueBuilder.durable(PREFIX + "requests"));
    ReplyingMessageListener<String, String> server = String::toUpperCase;
    listen(queue, new MessageListenerAdapter(server), container -> {});
    template.setReplyTimeout(WAIT_SECONDS * 1000L);
    for (int number = 0; number < 20; number++) expect("HELLO " + number, template.convertSendAndReceive(queue, "hello " + number));
    var async = new AsyncRabbitTemplate(template);
    async.start();
    expect("LATER", async.convertSendAndReceive(queue, "later").get(WAIT_SECONDS, TimeUnit.SECONDS));
    async.stop();
    System.out.println("ok request and reply");
  }

  static void retriesOverDeadLetters() throws Exception {
    var work = declare(QueueBuilder.durable(PREFIX + "work").deadLetterExchange("").deadLetterRoutingKey(PREFIX + "wait"));
    declare(QueueBuilder.durable(PREFIX + "wait").ttl(300).deadLetterExchange("").deadLetterRoutingKey(work));
    var done = new LinkedBlockingQueue<Message>();
    listen(work, message -> {
      var deaths = message.getMessageProperties().getXDeathHeader();
      if (deaths == null || (Long) deaths.get(0).get("count") < 3) throw new AmqpRejectAndDontRequeueException("not yet");
      done.add(message);
    }, container -> {});
    long start = System.nanoTime();
    template.convertAndSend(work, "job");
    var deaths = take(done).getMessageProperties().getXDeathHeader();
    expect(List.of("expired 3", "rejected 3"), deaths.stream().map(death -> death.get("reason") + " " + death.get("count")).toList());
    expect(true, System.nanoTime() - start >= 890_000_000L);
    System.out.println("ok delayed retries over dead letters");
  }

  static void poisonMessage() throws Exception {
    var parked = declare(QueueBuilder.durable(PREFIX + "parked"));
    var work = declare(QueueBuilder.durable(PREFIX + "poison").quorum().deliveryLimit(2).deadLetterExchange("").deadLetterRoutingKey(parked));
    template.convertAndSend(work, "poison");
    // basic.reject counts as a failed delivery in every version of RabbitMQ; the containers' basic.nack does not from 4.3 on.
    for (int attempt = 0; attempt < 3; attempt++) {
      template.execute(channel -> {
        var response = channel.basicGet(work, false);
        for (int left = WAIT_SECONDS * 20; response == null && left > 0; left--) {
          Thread.sleep(50);
          response = channel.basicGet(work, false);
        }
        channel.basicReject(response.getEnvelope().getDeliveryTag(), true);
        return null;
      });
    }
    expect("delivery_limit", template.receive(parked, WAIT_SECONDS * 1000L).getMessageProperties().getHeader("x-first-death-reason"));
    System.out.println("ok a quorum queue parks a poison message");
  }

  static void transactions() throws Exception {
    var input = declare(QueueBuilder.durable(PREFIX + "input"));
    var output = declare(QueueBuilder.durable(PREFIX + "output"));
    var transacted = new RabbitTemplate(factory);
    transacted.setChannelTransacted(true);
    listen(input, message -> {
      boolean isSecond = message.getMessageProperties().isRedelivered();
      transacted.convertAndSend(output, isSecond ? "committed" : "rolled back");
      if (!isSecond) throw new IllegalStateException("the first attempt fails");
    }, container -> container.setChannelTransacted(true));
    template.convertAndSend(input, "job");
    expect("committed", template.receiveAndConvert(output, WAIT_SECONDS * 1000L));
    System.out.println("ok a listener's transaction is rolled back and repeated");
  }

  static void stream() throws Exception {
    var stream = declare(QueueBuilder.durable(PREFIX + "events").stream());
    for (int number = 0; number < 600; number++) template.convertAndSend(stream, "event " + number);
    for (int first : List.of(0, 450)) {
      var received = collect(stream, container -> container.setConsumerArguments(Map.of("x-stream-offset", first == 0 ? "first" : first)));
      for (long number = first; number < 600; number++) {
        var message = take(received);
        expect("event " + number, text(message));
        expect(number, message.getMessageProperties().getHeader("x-stream-offset"));
      }
    }
    System.out.println("ok two listeners read a stream from different offsets");
  }

  static void workerThatDies() throws Exception {
    var queue = declare(QueueBuilder.durable(PREFIX + "fragile").quorum());
    for (int number = 0; number < 10; number++) template.convertAndSend(queue, "job " + number);
    var java = ProcessHandle.current().info().command().orElseThrow();
    expect(9, new ProcessBuilder(java, "-cp", System.getProperty("java.class.path"), "Main.java", queue).inheritIO().start().waitFor());
    var received = collect(queue, container -> {});
    var jobs = new java.util.TreeMap<String, Boolean>();
    while (jobs.size() < 10) {
      var message = take(received);
      expect(null, jobs.put(text(message), message.getMessageProperties().isRedelivered()));
    }
    expect(true, jobs.get("job 0"));
    System.out.println("ok the jobs of a worker that dies go to the next");
  }

  static void dieAtFirstMessage(String queue) throws Exception {
    listen(queue, message -> Runtime.getRuntime().halt(9), container -> {});
    Thread.sleep(WAIT_SECONDS * 1000L);
    throw new AssertionError("the worker received no message");
  }

  static CachingConnectionFactory connect() {
    return new CachingConnectionFactory("127.0.0.1", Integer.parseInt(System.getenv("AMQP_PORT")));
  }

  static String declare(QueueBuilder builder) {
    var name = admin.declareQueue(builder.build());
    queues.add(name);
    return name;
  }

  static void listen(String queue, MessageListener listener, Consumer<SimpleMessageListenerContainer> configure) {
    var container = new SimpleMessageListenerContainer(factory);
    container.setQueueNames(queue);
    container.setMessageListener(listener);
    configure.accept(container);
    container.start();
    containers.add(container);
  }

  static BlockingQueue<Message> collect(String queue, Consumer<SimpleMessageListenerContainer> configure) {
    var received = new LinkedBlockingQueue<Message>();
    listen(queue, received::add, configure);
    return received;
  }

  static Message take(BlockingQueue<Message> received) throws InterruptedException {
    return Objects.requireNonNull(received.poll(WAIT_SECONDS, TimeUnit.SECONDS), "no message arrived");
  }

  static String text(Message message) {
    return new String(message.getBody());
  }

  static void expect(Object expected, Object actual) {
    if (!Objects.equals(expected, actual)) throw new AssertionError("expected " + expected + ", got " + actual);
  }
}
