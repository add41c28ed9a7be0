// Command checker decides with Porcupine whether a history of register operations is linearizable.
//
// It reads one JSON object per operation from its standard input. For each key that is not
// linearizable it prints "illegal KEY", and for each key that took too long "unknown KEY". Its last
// line is "checked N". With a folder as its argument, it draws the first illegal history there.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"path/filepath"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeLimitPerKey = 2 * time.Minute

// An empty string stands for a key that does not exist.
type operation struct {
	Client   int
	Key      string
	Kind     string // "read", "write" or "swap"
	Value    string // A write or a swap stores this value.
	Expected string // A swap stores its value only if it finds this one.
	Found    string // A read or a swap found this value.
	Unknown  bool   // There was no answer, so the operation may take effect at any later time.
	Call     int64
	Return   int64
}

func step(state, input, _ interface{}) (bool, interface{}) {
	op := input.(operation)
	if op.Kind == "write" {
		return true, op.Value
	}
	legal := op.Unknown || op.Found == state
	if op.Kind == "swap" && op.Expected == state {
		return legal, op.Value
	}
	return legal, state
}

var register = porcupine.Model{
	Init: func() interface{} { return "" },
	Step: step,
	DescribeOperation: func(input, _ interface{}) string {
		return fmt.Sprintf("%+v", input)
	},
}

func readHistories(input io.Reader) map[string][]porcupine.Operation {
	histories := map[string][]porcupine.Operation{}
	decoder := json.NewDecoder(input)
	decoder.DisallowUnknownFields()
	for decoder.More() {
		var op operation
		if err := decoder.Decode(&op); err != nil {
			log.Fatal(err)
		}
		end := op.Return
		if op.Unknown {
			end = math.MaxInt64
		}
		histories[op.Key] = append(histories[op.Key],
			porcupine.Operation{ClientId: op.Client, Input: op, Call: op.Call, Return: end})
	}
	return histories
}

func draw(history []porcupine.Operation, folder string) {
	_, info := porcupine.CheckOperationsVerbose(register, history, timeLimitPerKey)
	err := porcupine.VisualizePath(register, info, filepath.Join(folder, "illegal.html"))
	if err != nil {
		log.Print(err)
	}
}

func main() {
	histories := readHistories(os.Stdin)
	keys := make([]string, 0, len(histories))
	for key := range histories {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	mustDraw := len(os.Args) > 1
	for _, key := range keys {
		switch porcupine.CheckOperationsTimeout(register, histories[key], timeLimitPerKey) {
		case porcupine.Illegal:
			fmt.Println("illegal", key)
			if mustDraw {
				draw(histories[key], os.Args[1])
				mustDraw = false
			}
		case porcupine.Unknown:
			fmt.Println("unknown", key)
		}
	}
	fmt.Println("checked", len(keys))
}
