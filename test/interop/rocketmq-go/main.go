// Jobs for Go's remoting client, with its default settings. It has no pop.
package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

var (
	nameServers = []string{os.Getenv("NAMESRV_ADDR")}
	background  = context.Background()
	sender      rocketmq.Producer
)

func main() {
	rlog.SetLogLevel("error")
	sender = must(rocketmq.NewProducer(producer.WithNameServer(nameServers), producer.WithQueueSelector(producer.NewHashQueueSelector())))
	check(sender.Start())
	jobs := map[string]func(string){"sends": sends, "ordered": ordered, "sql": sql, "retry": retry, "delay": delay, "transactions": transactions, "reply": reply}
	for name, job := range jobs {
		job(os.Getenv("TOPIC") + "-" + name)
		fmt.Println("ok", name)
	}
}

func sends(name string) {
	large := strings.Repeat("x", 100_000) // The client compresses it.
	must(sender.SendSync(background, message(name, "sync")))
	check(sender.SendAsync(background, func(_ context.Context, _ *primitive.SendResult, err error) { check(err) }, message(name, "async")))
	check(sender.SendOneWay(background, message(name, "one-way")))
	must(sender.SendSync(background, message(name, "batch-1"), message(name, "batch-2")))
	must(sender.SendSync(background, message(name, large)))
	must(sender.SendSync(background, message(name, "filtered").WithTag("other")))
	inbox := consume(name, consumer.MessageSelector{Type: consumer.TAG, Expression: "wanted || unused"}, nil)
	expectAll(inbox, "async", "batch-1", "batch-2", "one-way", "sync", large)
}

func ordered(name string) {
	for at := range 100 {
		must(sender.SendSync(background, message(name, strconv.Itoa(at)).WithShardingKey("one")))
	}
	inbox := consume(name, consumer.MessageSelector{}, nil, consumer.WithConsumerOrder(true))
	for at, body := range take(inbox, 100) {
		expect(body == strconv.Itoa(at), "message ", body, " came at place ", at)
	}
}

func sql(name string) {
	for price := 5; price < 15; price++ {
		sent := message(name, strconv.Itoa(price))
		sent.WithProperty("price", strconv.Itoa(price))
		must(sender.SendSync(background, sent))
	}
	expectAll(consume(name, consumer.MessageSelector{Type: consumer.SQL92, Expression: "price BETWEEN 9 AND 11"}, nil), "10", "11", "9")
}

func retry(name string) {
	sentAt := time.Now()
	must(sender.SendSync(background, message(name, "fails once")))
	take(consume(name, consumer.MessageSelector{}, func(received *primitive.MessageExt) bool { return received.ReconsumeTimes == 1 }), 1)
	// The client retries by itself after 5 s if the broker refuses to take the message back.
	expect(time.Since(sentAt) >= 10*time.Second, "the retry did not come through the broker")
}

func delay(name string) {
	sentAt := time.Now()
	must(sender.SendSync(background, message(name, "level 2").WithDelayTimeLevel(2)))
	take(consume(name, consumer.MessageSelector{}, nil), 1)
	expect(time.Since(sentAt) >= 5*time.Second, "the delayed message came early")
}

type outcomes struct{}

func (outcomes) ExecuteLocalTransaction(sent *primitive.Message) primitive.LocalTransactionState {
	switch string(sent.Body) {
	case "committed":
		return primitive.CommitMessageState
	case "rolled back":
		return primitive.RollbackMessageState
	}
	return primitive.UnknowState
}

func (outcomes) CheckLocalTransaction(half *primitive.MessageExt) primitive.LocalTransactionState {
	if strings.HasSuffix(string(half.Body), "then rolled back") {
		return primitive.RollbackMessageState
	}
	return primitive.CommitMessageState
}

func transactions(name string) {
	// The client answers checks only for the first producer group of an instance.
	transactional := must(rocketmq.NewTransactionProducer(outcomes{}, producer.WithNameServer(nameServers), producer.WithGroupName(name), producer.WithInstanceName(name)))
	check(transactional.Start())
	for _, body := range []string{"rolled back", "committed", "abandoned, then rolled back", "abandoned, then committed"} {
		must(transactional.SendMessageInTransaction(background, message(name, body)))
	}
	expectAll(consume(name, consumer.MessageSelector{}, nil), "abandoned, then committed", "committed")
}

func reply(name string) {
	consume(name, consumer.MessageSelector{}, func(request *primitive.MessageExt) bool {
		response := must(consumer.CreateReplyMessage(request, nil))
		response.Body = []byte("pong") // CreateReplyMessage drops the body that it is given.
		return must(sender.SendSync(background, response)) != nil
	})
	expect(string(must(sender.Request(background, time.Minute, message(name, "ping"))).Body) == "pong", "the reply is wrong")
}

func message(topic, body string) *primitive.Message {
	return primitive.NewMessage(topic, []byte(body)).WithTag("wanted").WithKeys([]string{"key"})
}

// consume returns the bodies that were consumed with success.
func consume(name string, selector consumer.MessageSelector, succeeds func(*primitive.MessageExt) bool, more ...consumer.Option) chan string {
	inbox := make(chan string, 1000)
	receiver := must(rocketmq.NewPushConsumer(append(more, consumer.WithNameServer(nameServers), consumer.WithGroupName(name))...))
	check(receiver.Subscribe(name, selector, func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		if succeeds != nil && !succeeds(messages[0]) {
			return consumer.ConsumeRetryLater, nil
		}
		inbox <- string(messages[0].Body)
		return consumer.ConsumeSuccess, nil
	}))
	check(receiver.Start())
	return inbox
}

func take(inbox chan string, count int) (bodies []string) {
	for len(bodies) < count {
		select {
		case body := <-inbox:
			bodies = append(bodies, body)
		case <-time.After(100 * time.Second):
			panic(fmt.Sprint("only ", len(bodies), " messages came"))
		}
	}
	return bodies
}

func expectAll(inbox chan string, sorted ...string) {
	bodies := take(inbox, len(sorted))
	slices.Sort(bodies)
	time.Sleep(time.Second)
	expect(slices.Equal(bodies, sorted) && len(inbox) == 0, "other messages came than ", sorted[0], " and its like")
}

func expect(holds bool, fault ...any) {
	if !holds {
		panic(fmt.Sprint(fault...))
	}
}

func check(err error) {
	expect(err == nil, err)
}

func must[Value any](value Value, err error) Value {
	check(err)
	return value
}
