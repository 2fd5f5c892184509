// Judges histories of registers with porcupine, which searches for a linearization. Standard input: one history a line,
// as JSON; standard output:
// `ok`, `illegal` or `unknown` for each.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// One history takes far less; a search that does not end must not look like a verdict.
const searchLimit = 10 * time.Second

type operation struct {
	Process  int     `json:"process"`
	Name     string  `json:"name"`
	Key      string  `json:"key"`
	Value    *string `json:"value"`
	Invoke   float64 `json:"invoke"`
	Complete float64 `json:"complete"`
	Type     string  `json:"type"`
}

type history struct {
	Registers  map[string]string `json:"registers"`
	Operations []operation       `json:"operations"`
}

// What a register holds; the zero value: nothing.
type content struct {
	exists bool
	value  string
}

type input struct {
	key   string
	write bool
	value content
}

var model = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, op := range history {
			key := op.Input.(input).key
			byKey[key] = append(byKey[key], op)
		}
		var parts [][]porcupine.Operation
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() interface{} { return content{} },
	Step: func(state, in, out interface{}) (bool, interface{}) {
		if asked := in.(input); asked.write {
			return true, asked.value
		}
		return state == out, state
	},
}

// The TypeScript side gives milliseconds with fractions.
func nanoseconds(ms float64) int64 { return int64(math.Round(ms * 1e6)) }

func operationsOf(h history) []porcupine.Operation {
	var ops []porcupine.Operation
	for key, value := range h.Registers {
		in := input{key: key, write: true, value: content{true, value}}
		ops = append(ops, porcupine.Operation{Input: in, Call: -2, Return: -1})
	}
	for _, op := range h.Operations {
		isWrite := op.Name == "write"
		// What certainly did not happen is not there; a read without an answer says nothing.
		if op.Type == "fail" || (!isWrite && (op.Name != "read" || op.Type != "ok")) {
			continue
		}
		value := content{}
		if op.Value != nil {
			value = content{true, *op.Value}
		}
		end := nanoseconds(op.Complete)
		if op.Type == "info" {
			end = math.MaxInt64
		}
		in := input{key: op.Key, write: isWrite, value: value}
		ops = append(ops, porcupine.Operation{
			ClientId: op.Process, Input: in, Output: value, Call: nanoseconds(op.Invoke), Return: end,
		})
	}
	return ops
}

func main() {
	words := map[porcupine.CheckResult]string{porcupine.Ok: "ok", porcupine.Illegal: "illegal", porcupine.Unknown: "unknown"}
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		var h history
		if err := json.Unmarshal(lines.Bytes(), &h); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		fmt.Println(words[porcupine.CheckOperationsTimeout(model, operationsOf(h), searchLimit)])
	}
	if err := lines.Err(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
