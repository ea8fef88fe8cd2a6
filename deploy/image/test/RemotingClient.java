import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/** RocketMQ's Java client, with the arguments and the output of client.js. */
public class RemotingClient {
  private static final int TIMEOUT_MS = 30_000;

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    System.setProperty("com.rocketmq.remoting.client.connect.timeout", String.valueOf(TIMEOUT_MS));
    String topic = arguments[0];
    String nameServer = "127.0.0.1:" + arguments[2];
    var signer = arguments[3].isEmpty() ? null : new AclClientRPCHook(new SessionCredentials("admin", arguments[3]));
    if (arguments[1].equals("produce")) {
      var producer = new DefaultMQProducer("producers", signer);
      producer.setNamesrvAddr(nameServer);
      producer.setSendMsgTimeout(TIMEOUT_MS);
      producer.setMqClientApiTimeout(TIMEOUT_MS);
      producer.start();
      for (int number = 0; ; number++) {
        String body = "message-" + number;
        if (producer.send(new Message(topic, body.getBytes())).getSendStatus() == SendStatus.SEND_OK) System.out.println(body);
      }
    }
    var consumer = new DefaultLitePullConsumer(topic, signer);
    consumer.setNamesrvAddr(nameServer);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setMqClientApiTimeout(TIMEOUT_MS);
    consumer.start();
    consumer.assign(consumer.fetchMessageQueues(topic));
    while (true) for (var message : consumer.poll()) System.out.println(new String(message.getBody()));
  }
}
