// Braid, Apache-2.0.
//
// franz-go with its default settings, while python/cluster_load.py does harm to the nodes: an idempotent producer, and a
// group that reads it. A line for each step until the input ends; then it fails unless the group has read
// each record once and in order.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.DefaultProduceTopic("franz-go"),
		kgo.ConsumerGroup("franz-go"), kgo.ConsumeTopics("franz-go"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		log.Fatal(err)
	}
	partitions, _ := strconv.ParseInt(os.Args[3], 10, 32)
	var over atomic.Bool
	var read atomic.Int64
	go func() { io.Copy(io.Discard, os.Stdin); over.Store(true) }()
	go func() {
		next := make([]int64, partitions)
		for {
			client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) {
				// A group that has rebalanced reads again what it had not committed: the same number at the same offset.
				number, _ := strconv.ParseInt(string(record.Value), 10, 64)
				if number != record.Offset*partitions+int64(record.Partition) || record.Offset > next[record.Partition] {
					log.Fatalf("record %d at offset %d, where %d is due", number, record.Offset, next[record.Partition])
				}
				if record.Offset == next[record.Partition] {
					next[record.Partition]++
					read.Add(1)
					fmt.Println("reads", number)
				}
			})
		}
	}()
	var sent int64
	pause, _ := time.ParseDuration(os.Args[2] + "ms")
	for ; !over.Load(); sent++ {
		record := &kgo.Record{Partition: int32(sent % partitions), Value: []byte(fmt.Sprint(sent))}
		if err := client.ProduceSync(context.Background(), record).FirstErr(); err != nil {
			log.Fatal(err)
		}
		fmt.Println("sends", sent)
		time.Sleep(pause)
	}
	for until := time.Now().Add(90 * time.Second); read.Load() < sent; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(until) {
			log.Fatalf("sent %d, read %d", sent, read.Load())
		}
	}
}
