// go-redis with default options: see clients.py.
package main

import (
	"fmt"
	"os"
	"time"

	"gopkg.in/redis.v5"
)

const pause = 100 * time.Millisecond

func connect(route string, ports []string) *redis.Client {
	var addresses []string
	for _, port := range ports {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	if route == "Sentinel" {
		options := redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: addresses}
		return redis.NewFailoverClient(&options)
	}
	return redis.NewClient(&redis.Options{Addr: addresses[0]})
}

// ReceiveMessage reconnects after a network error. After any other, a program must subscribe again.
func listen(role string, subscribe func(...string) (*redis.PubSub, error), channel string) {
	for ; ; time.Sleep(pause) {
		subscription, err := subscribe(channel)
		if err == nil {
			err = receive(role, subscription)
		}
		fmt.Println("raised", role, err)
	}
}

func receive(role string, subscription *redis.PubSub) error {
	defer subscription.Close()
	for {
		message, err := subscription.ReceiveMessage()
		if err != nil {
			return err
		}
		fmt.Println(role, message.Channel, message.Payload)
	}
}

func main() {
	name, route, ports := os.Args[1], os.Args[2], os.Args[3:]
	go listen("news", connect(route, ports).Subscribe, "news")
	go listen("now", connect(route, ports).PSubscribe, "__watch__@now:conf/*")
	go listen("state", connect(route, ports).PSubscribe, "__watch__@state:conf/*")
	writer := connect(route, ports)
	for number := 1; ; number++ {
		fmt.Println("writing", number)
		if err := writer.RPush(name, number).Err(); err != nil {
			fmt.Println("failed", number, err)
		} else {
			fmt.Println("written", number)
		}
		time.Sleep(pause)
	}
}
