// Braid, Apache-2.0.
//
// RabbitMQ's Go client of AMQP 1.0, which stands on Azure's go-amqp: management, outcomes, credit, streams,
// and recovery.
package amqp10

import (
	"context"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	rmq "github.com/rabbitmq/rabbitmq-amqp-go-client/pkg/rabbitmqamqp"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func address(port string) string {
	return net.JoinHostPort(os.Getenv("BRAID_HOST"), os.Getenv(port))
}

func connect(t *testing.T) (context.Context, *rmq.AmqpConnection) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	recovery := &rmq.RecoveryConfiguration{ActiveRecovery: true, BackOffReconnectInterval: 1100 * time.Millisecond, MaxReconnectAttempts: 10}
	connection := must(rmq.Dial(ctx, "amqp://guest:guest@"+address("BRAID_AMQP"), &rmq.AmqpConnOptions{RecoveryConfiguration: recovery}))
	t.Cleanup(func() { connection.Close(ctx); cancel() })
	return ctx, connection
}

func isAccepted(ctx context.Context, publisher *rmq.Publisher, text string) bool {
	message := rmq.NewMessage([]byte(text))
	message.ApplicationProperties = map[string]any{"text": text}
	_, accepted := must(publisher.Publish(ctx, message)).Outcome.(*rmq.StateAccepted)
	return accepted
}

func expect(ctx context.Context, t *testing.T, consumer *rmq.Consumer, text string) *rmq.DeliveryContext {
	delivery := must(consumer.Receive(ctx))
	if came := string(delivery.Message().GetData()); came != text {
		t.Fatalf("%q came, not %q", came, text)
	}
	return delivery
}

func TestManagementAndOutcomes(t *testing.T) {
	ctx, connection := connect(t)
	management := connection.Management()
	must(management.DeclareExchange(ctx, &rmq.TopicExchangeSpecification{Name: "go"}))
	must(management.DeclareQueue(ctx, &rmq.QuorumQueueSpecification{Name: "go queue"}))
	binding := must(management.Bind(ctx, &rmq.ExchangeToQueueBindingSpecification{SourceExchange: "go", DestinationQueue: "go queue", BindingKey: "a.*"}))
	publisher := must(connection.NewPublisher(ctx, &rmq.ExchangeAddress{Exchange: "go", Key: "a.b"}, nil))
	consumer := must(connection.NewConsumer(ctx, "go queue", &rmq.ConsumerOptions{InitialCredits: 1}))
	if !isAccepted(ctx, publisher, "one") || !isAccepted(ctx, publisher, "two") {
		t.Fatal("not accepted")
	}
	first := expect(ctx, t, consumer, "one")
	if ready := must(management.QueueInfo(ctx, "go queue")).MessageCount(); ready != 1 {
		t.Fatalf("%d are ready beside a consumer with a credit of one", ready)
	}
	check(first.Requeue(ctx))
	check(expect(ctx, t, consumer, "one").RequeueWithAnnotations(ctx, amqp.Annotations{"x-opt-why": "busy"}))
	again := expect(ctx, t, consumer, "one")
	if again.Message().Annotations["x-opt-why"] != "busy" {
		t.Fatal("its annotations are", again.Message().Annotations)
	}
	check(again.Discard(ctx, nil))
	check(expect(ctx, t, consumer, "two").Accept(ctx))
	check(consumer.Close(ctx))
	check(management.Unbind(ctx, binding))
	if isAccepted(ctx, publisher, "unbound") || must(management.QueueInfo(ctx, "go queue")).MessageCount() != 0 {
		t.Fatal("the queue is still bound, or has messages")
	}
	check(management.DeleteQueue(ctx, "go queue"))
}

func TestStreamWithSqlAndRecovery(t *testing.T) {
	ctx, connection := connect(t)
	changes := make(chan *rmq.StateChanged, 10)
	connection.NotifyStatusChange(changes)
	must(connection.Management().DeclareQueue(ctx, &rmq.StreamQueueSpecification{Name: "go-stream"}))
	publisher := must(connection.NewPublisher(ctx, &rmq.QueueAddress{Queue: "go-stream"}, nil))
	isAccepted(ctx, publisher, "other")
	isAccepted(ctx, publisher, "mine before")
	must(connection.Management().DeclareQueue(ctx, &rmq.QuorumQueueSpecification{Name: "go-kept"}))
	isAccepted(ctx, must(connection.NewPublisher(ctx, &rmq.QueueAddress{Queue: "go-kept"}, nil)), "unsettled")
	survivor := must(connection.NewConsumer(ctx, "go-kept", nil))
	expect(ctx, t, survivor, "unsettled")
	control := must(net.Dial("tcp", address("BRAID_CONTROL")))
	must(control.Write([]byte("crash\n")))
	must(io.ReadAll(control))
	for change := range changes {
		if _, open := change.To.(*rmq.StateOpen); open {
			break
		}
	}
	check(expect(ctx, t, survivor, "unsettled").Accept(ctx))
	isAccepted(ctx, publisher, "mine behind")
	consumer := must(connection.NewConsumer(ctx, "go-stream", &rmq.StreamConsumerOptions{
		Offset: &rmq.OffsetFirst{}, StreamFilterOptions: &rmq.StreamFilterOptions{SQL: "text LIKE 'mine%'"}}))
	expect(ctx, t, consumer, "mine before")
	// What was on its way into the topic when the broker was killed may be there twice.
	for string(must(consumer.Receive(ctx)).Message().GetData()) != "mine behind" {
	}
}
