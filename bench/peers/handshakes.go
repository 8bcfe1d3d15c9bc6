// Braid, Apache-2.0.
//
// A crowd that shakes hands and says CONNECT. In Go, because a client of OpenSSL 3.0 takes longer over a handshake than the
// broker does, and one core of it cannot fill the broker's.
package main

import (
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"log"
	"sync"
	"time"
)

const atOnce = 200

func arrive(address string) *tls.Conn {
	connection, err := tls.Dial("tcp", address, &tls.Config{
		InsecureSkipVerify: true, MinVersion: tls.VersionTLS13, CurvePreferences: []tls.CurveID{tls.X25519}})
	answer := make([]byte, 4)
	if err == nil {
		_, err = io.WriteString(connection, "\x10\x0c\x00\x04MQTT\x04\x02\x00\x00\x00\x00")
	}
	if err == nil {
		_, err = io.ReadFull(connection, answer)
	}
	if err != nil || string(answer) != "\x20\x02\x00\x00" {
		log.Fatal("no CONNACK: ", err)
	}
	return connection
}

func main() {
	port, count := flag.Int("port", 8883, ""), flag.Int("count", 5000, "")
	flag.Parse()
	crowd := make([]*tls.Conn, *count)
	began := time.Now()
	var all sync.WaitGroup
	for first := 0; first < atOnce; first++ {
		all.Add(1)
		go func(next int) {
			for ; next < *count; next += atOnce {
				crowd[next] = arrive(fmt.Sprint("127.0.0.1:", *port))
			}
			all.Done()
		}(first)
	}
	all.Wait()
	fmt.Printf("{\"event\": \"result\", \"count\": %d, \"seconds\": %f}\n", *count, time.Since(began).Seconds())
	time.Sleep(3 * time.Second) // their leaving is not what is measured
	for _, connection := range crowd {
		connection.Close()
	}
}
