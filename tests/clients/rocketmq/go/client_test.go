// Braid, Apache-2.0.

// RocketMQ's Go client against the broker at SERVER, with the keys ACCESS_KEY and SECRET_KEY. The topics exist.
package client

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
	"github.com/apache/rocketmq-client-go/v2/rlog"
)

var (
	resolver    = primitive.NewPassthroughResolver(strings.Split(os.Getenv("SERVER"), ";"))
	credentials = primitive.Credentials{AccessKey: os.Getenv("ACCESS_KEY"), SecretKey: os.Getenv("SECRET_KEY")}
	background  = context.Background()
)

func init() { rlog.SetLogLevel("error") }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func producerOptions(t *testing.T) []producer.Option {
	return []producer.Option{producer.WithNsResolver(resolver), producer.WithCredentials(credentials),
		producer.WithGroupName(t.Name()), producer.WithInstanceName(t.Name() + "-producer"),
		producer.WithSendMsgTimeout(15 * time.Second)}
}

func startProducer(t *testing.T, more ...producer.Option) rocketmq.Producer {
	it, err := rocketmq.NewProducer(append(producerOptions(t), more...)...)
	check(t, err)
	check(t, it.Start())
	t.Cleanup(func() { check(t, it.Shutdown()) })
	return it
}

// The consumer fails once on the message "retried".
func startConsumer(t *testing.T, topic string, selector consumer.MessageSelector, more ...consumer.Option) chan string {
	it, err := rocketmq.NewPushConsumer(append(more, consumer.WithNsResolver(resolver), consumer.WithCredentials(credentials),
		consumer.WithGroupName(t.Name()), consumer.WithInstance(t.Name()+"-consumer"))...)
	check(t, err)
	bodies := make(chan string, 1000)
	check(t, it.Subscribe(topic, selector, func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
		for _, each := range messages {
			if string(each.Body) == "retried" && each.ReconsumeTimes == 0 {
				return consumer.ConsumeRetryLater, nil
			}
			bodies <- string(each.Body)
		}
		return consumer.ConsumeSuccess, nil
	}))
	check(t, it.Start())
	t.Cleanup(func() { check(t, it.Shutdown()) })
	return bodies
}

func expect(t *testing.T, bodies chan string, isOrdered bool, wanted ...string) {
	t.Helper()
	var got []string
	for len(got) < len(wanted) {
		select {
		case body := <-bodies:
			got = append(got, body)
		case <-time.After(60 * time.Second):
			t.Fatalf("only these have arrived: %.20q", got)
		}
	}
	if !isOrdered {
		sort.Strings(got)
		sort.Strings(wanted)
	}
	if !reflect.DeepEqual(got, wanted) {
		t.Fatalf("got %.20q, wanted %.20q", got, wanted)
	}
}

func send(t *testing.T, it rocketmq.Producer, messages ...*primitive.Message) {
	t.Helper()
	_, err := it.SendSync(background, messages...)
	check(t, err)
}

func TestEveryWayOfSendingArrives(t *testing.T) {
	it, large := startProducer(t), strings.Repeat("compressed", 1000)
	message := func(body string) *primitive.Message { return primitive.NewMessage("ways", []byte(body)).WithTag("wanted") }
	send(t, it, message("other").WithTag("other"))
	send(t, it, message("sync"))
	send(t, it, message(large))
	send(t, it, message("retried"))
	send(t, it, message("first"), message("second"))
	send(t, it, message("delayed").WithDelayTimeLevel(1))
	check(t, it.SendOneWay(background, message("oneway")))
	check(t, it.SendAsync(background, func(context.Context, *primitive.SendResult, error) {}, message("async")))
	bodies := startConsumer(t, "ways", consumer.MessageSelector{Type: consumer.TAG, Expression: "wanted"})
	expect(t, bodies, false, "sync", large, "retried", "first", "second", "delayed", "oneway", "async")
}

func TestAnOrderlyConsumerGetsWhatItsFilterWantsInOrder(t *testing.T) {
	it := startProducer(t, producer.WithQueueSelector(producer.NewHashQueueSelector()))
	var wanted []string
	for number := 0; number < 100; number++ {
		message := primitive.NewMessage("ordered", []byte(fmt.Sprint(number))).WithShardingKey("customer-7")
		message.WithProperty("number", fmt.Sprint(number))
		send(t, it, message)
		if number >= 10 {
			wanted = append(wanted, fmt.Sprint(number))
		}
	}
	selector := consumer.MessageSelector{Type: consumer.SQL92, Expression: "number >= 10"}
	expect(t, startConsumer(t, "ordered", selector, consumer.WithConsumerOrder(true)), true, wanted...)
}

type outcomes struct{}

func (outcomes) ExecuteLocalTransaction(message *primitive.Message) primitive.LocalTransactionState {
	return map[string]primitive.LocalTransactionState{"committed": primitive.CommitMessageState,
		"rolled back": primitive.RollbackMessageState, "checked": primitive.UnkonwnState}[string(message.Body)]
}

func (outcomes) CheckLocalTransaction(*primitive.MessageExt) primitive.LocalTransactionState {
	return primitive.CommitMessageState
}

func TestTransactionsEndAsTheProducerSays(t *testing.T) {
	it, err := rocketmq.NewTransactionProducer(outcomes{}, producerOptions(t)...)
	check(t, err)
	check(t, it.Start())
	t.Cleanup(func() { check(t, it.Shutdown()) })
	for _, body := range []string{"rolled back", "committed", "checked"} {
		_, err := it.SendMessageInTransaction(background, primitive.NewMessage("transactions", []byte(body)))
		check(t, err)
	}
	expect(t, startConsumer(t, "transactions", consumer.MessageSelector{}), false, "committed", "checked")
}
