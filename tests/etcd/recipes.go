// Uses the mutex, the election and the STM of clientv3's concurrency package, with default options.
// The arguments are the endpoints. For each line of input, the program waits until every recipe has
// made more progress, and prints a line. A violation ends it with the exit code 1.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"math/rand"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const (
	workers  = 3 // of each recipe
	accounts = 5
	balance  = 100
	rounds   = 20 // for each line of input
	pause    = 5 * time.Millisecond
)

var background = context.Background()

func connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:]})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// A section may have one holder at a time, and each holder has a later key than the one before.
type section struct {
	name            string
	holders, latest int64
}

func (s *section) hold(created int64, work func() error) error {
	if atomic.AddInt64(&s.holders, 1) != 1 {
		log.Fatalf("the %s has two holders", s.name)
	}
	defer atomic.AddInt64(&s.holders, -1)
	if before := atomic.SwapInt64(&s.latest, created); before >= created {
		log.Fatalf("the %s went from revision %d to %d", s.name, before, created)
	}
	time.Sleep(pause)
	return work()
}

var locked, elected = section{name: "mutex"}, section{name: "election"}

func lock(session *concurrency.Session) error {
	client, mutex := session.Client(), concurrency.NewMutex(session, "mutex")
	if err := mutex.Lock(background); err != nil {
		return err
	}
	own, err := client.Get(background, mutex.Key())
	if err != nil {
		return err
	}
	if len(own.Kvs) != 1 {
		log.Fatal("the holder of the mutex has no key")
	}
	err = locked.hold(own.Kvs[0].CreateRevision, func() error {
		write := clientv3.OpPut("guarded", mutex.Key())
		reply, err := client.Txn(background).If(mutex.IsOwner()).Then(write).Commit()
		if err == nil && !reply.Succeeded {
			log.Fatal("the holder of the mutex is not its owner")
		}
		return err
	})
	if err != nil {
		return err
	}
	return mutex.Unlock(background)
}

func lead(session *concurrency.Session) error {
	election := concurrency.NewElection(session, "election")
	if err := election.Campaign(background, "candidate"); err != nil {
		return err
	}
	err := elected.hold(election.Rev(), func() error {
		value := strconv.FormatInt(election.Rev(), 10)
		if err := election.Proclaim(background, value); err == concurrency.ErrElectionNotLeader {
			log.Fatal("the winner of the election is not the leader")
		} else if err != nil {
			return err
		}
		leader, err := election.Leader(background)
		isOther := err == nil && string(leader.Kvs[0].Value) != value
		if isOther || err == concurrency.ErrElectionNoLeader {
			log.Fatalf("%s has won the election, but the leader is %v", value, leader)
		}
		return err
	})
	if err != nil {
		return err
	}
	return election.Resign(background)
}

func account(number int) string { return fmt.Sprint("accounts/", number) }

func checkSum(values []int) {
	sum := 0
	for _, value := range values {
		sum += value
	}
	if sum != accounts*balance {
		log.Fatalf("the accounts hold %v", values)
	}
}

// The transfer writes only two accounts, but reads all of them at one revision.
func transfer(session *concurrency.Session) error {
	_, err := concurrency.NewSTM(session.Client(), func(stm concurrency.STM) error {
		values := make([]int, accounts)
		for number := range values {
			values[number], _ = strconv.Atoi(stm.Get(account(number)))
		}
		checkSum(values)
		order := rand.Perm(accounts)
		from, to := order[0], order[1]
		amount := rand.Intn(values[from] + 1)
		stm.Put(account(from), strconv.Itoa(values[from]-amount))
		stm.Put(account(to), strconv.Itoa(values[to]+amount))
		return nil
	})
	time.Sleep(pause)
	return err
}

func audit(client *clientv3.Client) {
	reply, err := client.Get(background, "accounts/", clientv3.WithPrefix())
	if err != nil {
		log.Fatal(err)
	}
	values := make([]int, len(reply.Kvs))
	for number, kv := range reply.Kvs {
		values[number], _ = strconv.Atoi(string(kv.Value))
	}
	checkSum(values)
}

// After an error, a request of the session may still take effect, so a new session follows.
func repeat(recipe func(*concurrency.Session) error, count *int64) {
	client := connect()
	for ; ; time.Sleep(pause) {
		session, err := concurrency.NewSession(client)
		if err != nil {
			log.Print(err)
			continue
		}
		for err = recipe(session); err == nil; err = recipe(session) {
			atomic.AddInt64(count, 1)
		}
		log.Print(err)
		select {
		case <-session.Done():
			log.Fatal("a session has expired")
		default:
		}
		for session.Close() != nil {
			left, err := client.TimeToLive(background, session.Lease())
			if err == nil && left.TTL < 0 {
				break
			}
		}
	}
}

func main() {
	client := connect()
	for number := 0; number < accounts; number++ {
		if _, err := client.Put(background, account(number), strconv.Itoa(balance)); err != nil {
			log.Fatal(err)
		}
	}
	recipes := []func(*concurrency.Session) error{lock, lead, transfer}
	counts := make([]int64, len(recipes))
	for number, recipe := range recipes {
		for worker := 0; worker < workers; worker++ {
			go repeat(recipe, &counts[number])
		}
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		for number := range counts {
			goal := atomic.LoadInt64(&counts[number]) + rounds
			for atomic.LoadInt64(&counts[number]) < goal {
				time.Sleep(pause)
			}
		}
		audit(client)
		fmt.Println("progress")
	}
}
