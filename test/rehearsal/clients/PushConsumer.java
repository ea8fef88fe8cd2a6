import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * usage: PushConsumer HOST...
 *
 * Consumes the topic `readings` over TLS. applications.ts describes the output.
 */
public class PushConsumer {
  static final Pattern ID = Pattern.compile("\"id\":\"([^\"]+)\"");

  public static void main(String[] hosts) throws Exception {
    // In its test mode, which is the default, the client trusts every certificate.
    System.setProperty("tls.test.mode.enable", "false");
    System.setProperty("tls.client.authServer", "true");
    System.setProperty("tls.client.trustCertPath", System.getenv("CA_FILE"));
    AclClientRPCHook login = new AclClientRPCHook(new SessionCredentials("billing", System.getenv("PASSWORD")));
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("billing", login);
    consumer.setUseTLS(true);
    consumer.setNamesrvAddr(String.join(":9876;", hosts) + ":9876");
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe("readings", "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      for (MessageExt message : messages) {
        Matcher id = ID.matcher(new String(message.getBody()));
        System.out.println("got " + (id.find() ? id.group(1) : "unreadable"));
      }
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
    System.out.println("ready");
  }
}
