// Tests of correct services, which must pass on a real server and in each seed.
// tests/service_test/runners.py runs them.
package main

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	restate "github.com/restatedev/sdk-go"
	"github.com/restatedev/sdk-go/ingress"
	"github.com/restatedev/sdk-go/server"
	"perdure/simtest"
)

// Timed reports to the test through its fields.
type Timed struct {
	stored   atomic.Value
	requests chan string
}

type job struct{ Takes, Timeout time.Duration }

func (s *Timed) Stamp(ctx restate.ObjectContext, sleep time.Duration) (string, error) {
	if err := restate.Sleep(ctx, sleep); err != nil {
		return "", err
	}
	return restate.Run(ctx, func(restate.RunContext) (string, error) {
		now := time.Now().Format(time.RFC3339Nano)
		s.stored.Store(now)
		return now, nil
	})
}

func (s *Timed) Callback(ctx restate.ObjectContext) (string, error) {
	answer := restate.Awakeable[string](ctx)
	if err := restate.RunVoid(ctx, func(restate.RunContext) error { s.requests <- answer.Id(); return nil }); err != nil {
		return "", err
	}
	if first, err := restate.WaitFirst(ctx, answer, restate.After(ctx, 3*time.Hour)); first != answer {
		return "late", err
	}
	return answer.Result()
}

func (s *Timed) Work(ctx restate.ObjectContext, work job) (string, error) {
	run := restate.RunAsync(ctx, func(restate.RunContext) (string, error) {
		s.requests <- "started"
		time.Sleep(work.Takes)
		return "done", nil
	})
	if first, err := restate.WaitFirst(ctx, run, restate.After(ctx, work.Timeout)); first != run {
		return "late", err
	}
	return run.Result()
}

func send(method, url, body string) error {
	request := must(http.NewRequest(method, url, strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	if response.StatusCode >= 300 {
		err = fmt.Errorf("%s: status %d", url, response.StatusCode)
	}
	_ = response.Body.Close()
	return err
}

// startServer returns the URLs of the ingress and the admin API.
func startServer(t *testing.T, handler http.Handler) (string, string) {
	service := httptest.NewUnstartedServer(handler)
	service.Config.Protocols = new(http.Protocols)
	service.Config.Protocols.SetUnencryptedHTTP2(true)
	service.Start()
	t.Cleanup(service.Close)
	command := exec.Command("perdure", "serve", "--data-dir", t.TempDir(), "--shards", "1", "--partitions", "1",
		"--ingress", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--node", "127.0.0.1:0")
	output := bufio.NewReader(must(command.StdoutPipe()))
	must(0, command.Start())
	t.Cleanup(func() { _, _ = command.Process.Kill(), command.Wait() })
	var ingressAddress, adminAddress string
	must(fmt.Sscanf(must(output.ReadString('\n')), "ready ingress=%s admin=%s", &ingressAddress, &adminAddress))
	must(0, send("POST", "http://"+adminAddress+"/deployments", fmt.Sprintf(`{"uri": %q}`, service.URL)))
	return "http://" + ingressAddress, "http://" + adminAddress
}

func onBoth(t *testing.T, body func(t *testing.T, service *Timed, ingressURL, adminURL string)) {
	service := &Timed{requests: make(chan string, 1000)}
	both := options(t)
	both.Handler = must(server.NewRestate().Bind(restate.Reflect(service)).Handler())
	t.Run("server", func(t *testing.T) {
		ingressURL, adminURL := startServer(t, both.Handler)
		body(t, service, ingressURL, adminURL)
	})
	simtest.Run(t, both, func(t *testing.T, sim *simtest.Simulation) {
		for len(service.requests) > 0 {
			<-service.requests
		}
		body(t, service, sim.IngressURL, sim.AdminURL)
	})
}

func call[Input any](t *testing.T, ingressURL, handler string, input Input) string {
	return must(ingress.Object[Input, string](ingress.NewClient(ingressURL), "Timed", "a", handler).Request(t.Context(), input))
}

func TestVerdictOfATimestamp(t *testing.T) {
	onBoth(t, func(t *testing.T, service *Timed, ingressURL, _ string) {
		if returned := call(t, ingressURL, "Stamp", 250*time.Millisecond); returned != service.stored.Load() {
			t.Errorf("the closure stored %s, but returned %s", service.stored.Load(), returned)
		}
	})
}

func TestVerdictOfAWebhook(t *testing.T) {
	onBoth(t, func(t *testing.T, service *Timed, ingressURL, _ string) {
		var webhook sync.WaitGroup
		defer webhook.Wait()
		webhook.Go(func() {
			id := <-service.requests
			time.Sleep(500 * time.Millisecond)
			must(0, send("POST", ingressURL+"/restate/awakeables/"+id+"/resolve", `"paid"`))
		})
		if answer := call(t, ingressURL, "Callback", restate.Void{}); answer != "paid" {
			t.Errorf("the answer is %q", answer)
		}
	})
}

func TestVerdictOfSlowClosures(t *testing.T) {
	onBoth(t, func(t *testing.T, _ *Timed, ingressURL, _ string) {
		early := call(t, ingressURL, "Work", job{150 * time.Millisecond, time.Hour})
		late := call(t, ingressURL, "Work", job{6 * time.Second, 200 * time.Millisecond})
		if early != "done" || late != "late" {
			t.Errorf("the closures were %s and %s", early, late)
		}
	})
}

func TestVerdictOfAClosureThatHangs(t *testing.T) {
	onBoth(t, func(t *testing.T, service *Timed, ingressURL, adminURL string) {
		work := ingress.ObjectSend[job](ingress.NewClient(ingressURL), "Timed", "a", "Work")
		sent := must(work.Send(t.Context(), job{time.Hour, time.Hour}))
		<-service.requests
		must(0, send("PATCH", adminURL+"/invocations/"+sent.Id()+"/cancel", ""))
		if call(t, ingressURL, "Stamp", time.Duration(0)) == "" {
			t.Error("the object has returned no time")
		}
	})
}
