// Tests the package perdure/simtest. tests/service_test/runners.py runs it.
package main

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
	"time"

	restate "github.com/restatedev/sdk-go"
	"github.com/restatedev/sdk-go/ingress"
	"perdure/simtest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func options(t *testing.T) simtest.Options {
	return simtest.Options{
		Handler: must(endpoint().Handler()),
		Seeds:   must(strconv.ParseUint(os.Getenv("SEEDS"), 10, 64)),
		Args:    []string{"--out", t.TempDir()},
	}
}

func expectTotal(t *testing.T, sim *simtest.Simulation, want string) {
	t.Helper()
	if got := string(sim.State("Counter", "Ada")["total"]); got != want {
		t.Errorf("the total is %q, not %q", got, want)
	}
}

func TestCallsAndCancellation(t *testing.T) {
	simtest.Run(t, options(t), func(t *testing.T, sim *simtest.Simulation) {
		client := ingress.NewClient(sim.IngressURL)
		greeting, err := ingress.Service[string, string](client, "Greeter", "greet").Request(t.Context(), "Ada")
		if greeting != "Hello ADA 1" {
			t.Fatalf("greet returned %q, %v", greeting, err)
		}
		expectTotal(t, sim, "11")
		asking := must(ingress.Service[string, string](client, "Greeter", "ask").Send(t.Context(), "k"))
		sim.Cancel(asking.Id())
		if answer, err := asking.Attach(t.Context()); err == nil {
			t.Errorf("the cancelled call returned %q", answer)
		}
	})
}

func TestManualTime(t *testing.T) {
	manual := options(t)
	manual.ManualTime = true
	simtest.Run(t, manual, func(t *testing.T, sim *simtest.Simulation) {
		add := ingress.ObjectSend[int](ingress.NewClient(sim.IngressURL), "Counter", "Ada", "add")
		must(add.Send(t.Context(), 5, restate.WithDelay(time.Hour)))
		sim.Advance(time.Hour - time.Second)
		expectTotal(t, sim, "")
		sim.Advance(time.Second)
		expectTotal(t, sim, "5")
	})
}

func TestSetState(t *testing.T) {
	simtest.Run(t, simtest.Options{Handler: options(t).Handler}, func(t *testing.T, sim *simtest.Simulation) {
		sim.SetState("Counter", "Ada", map[string][]byte{"total": []byte("4")})
		must(ingress.Object[int, int](ingress.NewClient(sim.IngressURL), "Counter", "Ada", "add").Request(t.Context(), 1))
		expectTotal(t, sim, "5")
	})
}

// The test runs itself in a second process, where it fails.
func TestAFailureHasAReport(t *testing.T) {
	if os.Getenv("PERDURE_SIM_SEED") != "" {
		simtest.Run(t, options(t), func(t *testing.T, sim *simtest.Simulation) {
			if sim.Seed != 0 {
				expectTotal(t, sim, "1")
			}
		})
		return
	}
	t.Setenv("PERDURE_SIM_SEED", "77")
	output, err := exec.Command(os.Args[0], "-test.run", t.Name()).CombinedOutput()
	report := regexp.MustCompile(`(?s)the total is "".*seed 77 failed.*perdure-sim replay .*PERDURE_SIM_SEED=77`)
	if err == nil || !report.Match(output) {
		t.Errorf("the failing test ended with %v:\n%s", err, output)
	}
}
