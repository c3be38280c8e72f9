package simtest

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// Simulation is an empty simulated cluster in which the service is registered. Its methods fail the
// test if the cluster refuses them, so call them from the test's goroutine.
type Simulation struct {
	// Seed is 0 in the run without faults.
	Seed uint64
	// IngressURL is for the SDK's client: ingress.NewClient(simulation.IngressURL).
	IngressURL string
	AdminURL   string
	// ServiceIngressURL is for calls from the service's closures, which do not wait for working handlers.
	ServiceIngressURL string
	t                 *testing.T
}

// Advance lets time pass, and waits for all that becomes due.
func (s *Simulation) Advance(duration time.Duration) {
	s.t.Helper()
	s.request("POST", "/simulation/advance", fmt.Sprint(duration.Milliseconds(), "ms"))
}

// Cancel cancels an invocation.
func (s *Simulation) Cancel(invocationID string) {
	s.t.Helper()
	s.request("PATCH", "/invocations/"+url.PathEscape(invocationID)+"/cancel", "")
}

// State returns the state of an object or workflow, as the SDK has encoded it.
func (s *Simulation) State(service, key string) map[string][]byte {
	s.t.Helper()
	escape := strings.NewReplacer("'", "''").Replace
	query, err := json.Marshal(map[string]string{"query": fmt.Sprintf(
		"SELECT key, value FROM state WHERE service_name = '%s' AND service_key = '%s' AND scope IS NULL",
		escape(service), escape(key))})
	check(s.t, err)
	var result struct{ Rows []struct{ Key, Value string } }
	check(s.t, json.Unmarshal(s.request("POST", "/query", string(query)), &result))
	state := map[string][]byte{}
	for _, row := range result.Rows {
		state[row.Key], err = hex.DecodeString(row.Value)
		check(s.t, err)
	}
	return state
}

// SetState replaces that state. The values are encoded as the SDK would, usually as JSON.
func (s *Simulation) SetState(service, key string, state map[string][]byte) {
	s.t.Helper()
	entries := map[string][]int{}
	for name, value := range state {
		entries[name] = make([]int, len(value))
		for i, each := range value {
			entries[name][i] = int(each)
		}
	}
	body, err := json.Marshal(map[string]any{"object_key": key, "new_state": entries})
	check(s.t, err)
	s.request("POST", "/services/"+url.PathEscape(service)+"/state", string(body))
}

func (s *Simulation) request(method, path, body string) []byte {
	s.t.Helper()
	request, err := http.NewRequest(method, s.AdminURL+path, strings.NewReader(body))
	check(s.t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept", "application/json")
	response, err := http.DefaultClient.Do(request)
	check(s.t, err)
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	check(s.t, err)
	if response.StatusCode >= 300 {
		s.t.Fatalf("%s %s: status %d: %s", method, path, response.StatusCode, content)
	}
	return content
}
