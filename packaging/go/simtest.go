// Package simtest runs a Go test against simulated Perdure clusters. It needs perdure-sim on the PATH.
package simtest

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Options name the service: give Handler, or else Command, Endpoint or both.
type Options struct {
	// Handler serves the services in this process: server.NewRestate().Bind(...).Handler().
	Handler http.Handler
	// Command starts the service in a shell for each seed. It gets PORT and RESTATE_INGRESS_URL.
	Command string
	// Endpoint is the URL of a running service.
	Endpoint string
	// Seeds is how often the test is repeated under faults, after one run without them.
	Seeds uint64
	// With ManualTime, time passes only in Advance. Otherwise it also skips to the next timer while
	// the test waits for a result.
	ManualTime bool
	// DisableRetries kills an invocation at its first error, unless it has a retry policy of its own.
	DisableRetries bool
	// Args are more arguments for `perdure-sim serve`.
	Args []string
}

// Run runs test as a subtest for each seed, against a new cluster, until one fails. The subtests
// must not call Parallel.
func Run(t *testing.T, options Options, test func(*testing.T, *Simulation)) {
	t.Helper()
	first, last := uint64(1), options.Seeds
	if chosen := strings.TrimSpace(os.Getenv("PERDURE_SIM_SEED")); chosen != "" && last > 0 {
		seed, err := strconv.ParseUint(chosen, 10, 63)
		if err != nil {
			t.Fatalf("PERDURE_SIM_SEED is %q, which is not a seed", chosen)
		}
		first, last = max(seed, 1), seed
	}
	args := arguments(t, options)
	latest := result{steps: 20} // in case -run leaves out seed 0
	passed := t.Run("seed=0", func(t *testing.T) { test(t, start(t, args, 0, &latest)) })
	args = append(args, "--steps", strconv.Itoa(latest.steps))
	for seed := first; passed && seed <= last; seed++ {
		passed = t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { test(t, start(t, args, seed, &latest)) })
	}
	if passed && latest.notes != "" {
		t.Log(latest.notes)
	}
}

// result is what a run that has passed reports.
type result struct {
	steps int    // that the handlers took
	notes string // on this run and the earlier ones
}

func arguments(t *testing.T, options Options) []string {
	t.Helper()
	if (options.Handler != nil) == (options.Command+options.Endpoint != "") {
		t.Fatal("give either Handler, or Command or Endpoint")
	}
	if options.Handler != nil {
		server := httptest.NewUnstartedServer(options.Handler)
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
		t.Cleanup(server.Close)
		options.Endpoint = server.URL
	}
	args := []string{"--history", filepath.Join(t.TempDir(), "history")}
	if options.Endpoint != "" {
		args = append(args, "--endpoint", options.Endpoint)
	}
	if options.Command != "" {
		args = append(args, "--run", options.Command)
	}
	if options.ManualTime {
		args = append(args, "--manual-time")
	}
	if options.DisableRetries {
		args = append(args, "--no-retries")
	}
	return append(args, options.Args...)
}

// start starts a cluster that ends with t. If it passes, it then fills in passed.
func start(t *testing.T, args []string, seed uint64, passed *result) *Simulation {
	simulator := exec.Command("perdure-sim", append([]string{"serve", "--seed", fmt.Sprint(seed)}, args...)...)
	input, err := simulator.StdinPipe()
	check(t, err)
	pipe, err := simulator.StdoutPipe()
	check(t, err)
	simulator.Stderr = simulator.Stdout
	check(t, simulator.Start())
	output := bufio.NewReader(pipe)
	// A pipe fails only if the simulator has ended, and its report and exit code then say why.
	finish := func() (string, error) {
		_ = input.Close()
		report, _ := io.ReadAll(output)
		return string(report), simulator.Wait()
	}
	line, _ := output.ReadString('\n')
	simulation := &Simulation{Seed: seed, t: t}
	_, err = fmt.Sscanf(line, "ready ingress=%s admin=%s service-ingress=%s",
		&simulation.IngressURL, &simulation.AdminURL, &simulation.ServiceIngressURL)
	if err != nil {
		report, ending := finish()
		t.Fatalf("perdure-sim did not start (%v): %s%s", ending, line, report)
	}
	t.Cleanup(func() {
		if t.Failed() {
			_, _ = io.WriteString(input, t.Name()+" failed")
		}
		report, ending := finish()
		if _, err := fmt.Sscanf(report, "passed steps=%d", &passed.steps); err != nil || ending != nil {
			t.Errorf("perdure-sim: %v\n%sTo repeat this seed, set PERDURE_SIM_SEED=%d.", ending, report, seed)
		}
		_, passed.notes, _ = strings.Cut(report, "\n")
	})
	return simulation
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
