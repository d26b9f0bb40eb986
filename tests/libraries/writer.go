// usage: writer LIBRARY KEY PORT…  Adds numbers to a set, and prints those that were acknowledged.
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	"github.com/FZambia/sentinel"
	redigo "github.com/gomodule/redigo/redis"
	"github.com/mna/redisc"
	goredis "gopkg.in/redis.v5"
)

type addNumber func(key string, number int) error

func withRedigo(connect func() (redigo.Conn, error)) addNumber {
	return func(key string, number int) error {
		connection, err := connect()
		if err != nil {
			return err
		}
		defer connection.Close()
		_, err = connection.Do("SADD", key, number)
		return err
	}
}

func dial(address string) (redigo.Conn, error) {
	return redigo.Dial("tcp", address)
}

func open(library string, addresses []string) addNumber {
	switch library {
	case "go-redis-sentinel":
		options := goredis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: addresses}
		client := goredis.NewFailoverClient(&options)
		return func(key string, number int) error { return client.SAdd(key, number).Err() }
	case "redigo-sentinel":
		sentinels := sentinel.Sentinel{Addrs: addresses, MasterName: "mymaster", Dial: dial}
		return withRedigo(func() (redigo.Conn, error) {
			master, err := sentinels.MasterAddr()
			if err != nil {
				return nil, err
			}
			return dial(master)
		})
	case "redigo-cluster":
		// redisc asks only masters for the slot map, so it must start over when the only master is dead.
		cluster := &redisc.Cluster{StartupNodes: addresses}
		add := withRedigo(func() (redigo.Conn, error) {
			return redisc.RetryConn(cluster.Get(), 3, 100*time.Millisecond)
		})
		return func(key string, number int) error {
			err := add(key, number)
			if err != nil {
				cluster.Close()
				cluster = &redisc.Cluster{StartupNodes: addresses}
			}
			return err
		}
	}
	log.Fatalf("there is no library %q", library)
	return nil
}

func main() {
	var addresses []string
	for _, port := range os.Args[3:] {
		addresses = append(addresses, "127.0.0.1:"+port)
	}
	add := open(os.Args[1], addresses)
	for number := 0; ; number++ {
		if add(os.Args[2], number) == nil {
			fmt.Println(number)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
