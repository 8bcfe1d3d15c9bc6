// Braid, Apache-2.0.
//
// What TransactionLoad.java does, with the same arguments and lines, by a load that takes far less than a broker: its
// records are encoded once. On the wire it is a producer of Kafka 4 (KIP-890): one Produce and one EndTxn for each
// transaction, each awaited, and a new epoch behind every commit.
package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"net"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	settle, window = 4 * time.Second, 2 * time.Second
	topic          = "bench"
)

var (
	big        = binary.BigEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	// No such partition, leader or coordinator yet; the last transaction has not ended everywhere.
	passing = map[uint16]bool{3: true, 6: true, 14: true, 15: true, 16: true, 19: true, 51: true}
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

type wire []byte

func (w wire) i8(v int) wire         { return append(w, byte(v)) }
func (w wire) i16(v int) wire        { return big.AppendUint16(w, uint16(v)) }
func (w wire) i32(v int) wire        { return big.AppendUint32(w, uint32(v)) }
func (w wire) i64(v int64) wire      { return big.AppendUint64(w, uint64(v)) }
func (w wire) varint(v int) wire     { return binary.AppendVarint(w, int64(v)) }
func (w wire) count(v int) wire      { return binary.AppendUvarint(w, uint64(v+1)) }
func (w wire) text(v string) wire    { return append(w.i16(len(v)), v...) }
func (w wire) compact(v string) wire { return append(w.count(len(v)), v...) }
func (w wire) noTags() wire          { return w.i8(0) }

type connection struct {
	net.Conn
	reader *bufio.Reader
	buffer wire
}

func dial(address string) *connection {
	socket := must(net.Dial("tcp", address))
	return &connection{socket, bufio.NewReader(socket), make(wire, 0, 1<<16)}
}

func (c *connection) begin(key, version int) wire {
	return c.buffer.i32(0).i16(key).i16(version).i32(1).text("bench")
}

// ask repeats the request while its error, at errorAt behind the correlation id, is one that passes, and returns what
// follows the error.
func (c *connection) ask(request wire, errorAt int) []byte {
	big.PutUint32(request, uint32(len(request)-4))
	for {
		must(c.Write(request))
		answer := make([]byte, 4+big.Uint32(must(c.reader.Peek(4))))
		must(io.ReadFull(c.reader, answer))
		code := big.Uint16(answer[8+errorAt:])
		if code == 0 {
			return answer[8+errorAt+2:]
		}
		if !passing[code] {
			log.Fatalf("request %d: error %d", big.Uint16(request[4:]), code)
		}
		time.Sleep(time.Millisecond)
	}
}

func encodeRecords(count int) (records wire) {
	for i := 0; i < count; i++ {
		record := append(wire{}.i8(0).varint(0).varint(i).varint(-1).varint(100), make([]byte, 100)...).varint(0)
		records = append(records.varint(len(record)), record...)
	}
	return records
}

func produce(address string, partition, count int, commits *atomic.Int64, over *atomic.Bool) {
	const findCoordinator, initProducerID, produce, endTxn = 10, 22, 0, 26
	const transactional, checkedFrom, headerBytes = 0x10, 21, 61
	c, id, records := dial(address), fmt.Sprint("bench-", partition), encodeRecords(count)
	defer c.Close()
	c.ask(c.begin(findCoordinator, 1).text(id).i8(1), 4)
	// Its id and its epoch, as they stand side by side in answers, requests and batches.
	producer := c.ask(c.begin(initProducerID, 4).noTags().compact(id).i32(60000).i64(-1).i16(-1).noTags(), 5)[:10]
	for next := int64(-1); !over.Load(); commits.Add(1) {
		w := c.begin(produce, 12).noTags().compact(id).i16(-1).i32(30000).count(1).compact(topic).count(1).i32(partition)
		w = w.count(headerBytes + len(records))
		batch, now := len(w), time.Now().UnixMilli()
		w = w.i64(0).i32(headerBytes - 12 + len(records)).i32(-1).i8(2).i32(0).i16(transactional).i32(count - 1)
		w = append(append(w.i64(now).i64(now), producer...).i32(0).i32(count), records...)
		big.PutUint32(w[batch+checkedFrom-4:], crc32.Checksum(w[batch+checkedFrom:], castagnoli))
		offset := int64(big.Uint64(c.ask(w.noTags().noTags().noTags(), 8+len(topic))))
		if next >= 0 && offset != next {
			log.Fatalf("offset %d, where the last transaction's records and marker end at %d", offset, next)
		}
		next = offset + int64(count) + 1
		producer = c.ask(append(c.begin(endTxn, 5).noTags().compact(id), producer...).i8(1).noTags(), 5)[:10]
	}
}

func cpuSeconds(process string) float64 {
	_, rest, _ := strings.Cut(string(must(os.ReadFile("/proc/"+process+"/stat"))), ") ")
	fields := strings.Fields(rest)
	return float64(must(strconv.Atoi(fields[11]))+must(strconv.Atoi(fields[12]))) / 100
}

func measure(address, broker string, producers, records int, warmUp time.Duration) {
	var commits atomic.Int64
	var over atomic.Bool
	var running sync.WaitGroup
	for i := 0; i < producers; i++ {
		running.Add(1)
		go func(partition int) {
			defer running.Done()
			produce(address, partition, records, &commits, &over)
		}(i)
	}
	time.Sleep(warmUp)
	rates := make([]float64, 3)
	brokerS, ownS, first := cpuSeconds(broker), cpuSeconds("self"), time.Now()
	for i := range rates {
		before, began := commits.Load(), time.Now()
		time.Sleep(window)
		rates[i] = float64(commits.Load()-before) / time.Since(began).Seconds()
	}
	sort.Float64s(rates)
	allS := time.Since(first).Seconds()
	fmt.Println(rates[1], (cpuSeconds(broker)-brokerS)/allS, (cpuSeconds("self")-ownS)/allS)
	over.Store(true)
	running.Wait()
}

func main() {
	const createTopics = 19
	address, warmUp := "127.0.0.1:"+os.Args[1], time.Duration(must(strconv.Atoi(os.Args[3])))*time.Second
	c := dial(address)
	c.ask(c.begin(createTopics, 2).i32(1).text(topic).i32(50).i16(1).i32(0).i32(0).i32(30000).i8(0), 10+len(topic))
	for _, sizes := range os.Args[4:] {
		var producers, records int
		must(fmt.Sscanf(sizes, "%dx%d", &producers, &records))
		measure(address, os.Args[2], producers, records, warmUp)
		warmUp = settle
	}
}
