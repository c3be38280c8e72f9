// The services of ../check.py, with the Go SDK.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	restate "github.com/restatedev/sdk-go"
	"github.com/restatedev/sdk-go/server"
)

func get(ctx restate.ObjectSharedContext, _ restate.Void) (int, error) {
	return restate.Get[int](ctx, "total")
}

func add(ctx restate.ObjectContext, amount int) (int, error) {
	total, err := restate.Get[int](ctx, "total")
	if err != nil {
		return 0, err
	}
	restate.Set(ctx, "total", total+amount)
	return total + amount, nil
}

func greet(ctx restate.Context, name string) (string, error) {
	if err := restate.Sleep(ctx, 10*time.Millisecond); err != nil {
		return "", err
	}
	loud, err := restate.Run(ctx, func(restate.RunContext) (string, error) {
		fmt.Println("the closure executes")
		return strings.ToUpper(name), nil
	})
	if err != nil {
		return "", err
	}
	total, err := restate.Object[int](ctx, "Counter", name, "add").Request(1)
	if err != nil {
		return "", err
	}
	restate.ObjectSend(ctx, "Counter", name, "add").Send(10)
	return fmt.Sprintf("Hello %s %d", loud, total), nil
}

func refuse(restate.Context, restate.Void) (string, error) {
	return "", restate.ToTerminalError(errors.New("no coffee"), restate.WithErrorCode(418))
}

func ask(ctx restate.Context, key string) (string, error) {
	answer := restate.Awakeable[string](ctx)
	if _, err := restate.Workflow[restate.Void](ctx, "Signup", key, "click").Request(answer.Id()); err != nil {
		return "", err
	}
	return answer.Result()
}

func order(ctx restate.Context, path string) (string, error) {
	drawn := fmt.Sprint(restate.UUID(ctx), " ", restate.Rand(ctx).Float64())
	if _, err := restate.Run(ctx, func(restate.RunContext) (int, error) {
		charges, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return 0, err
		}
		defer charges.Close()
		return fmt.Fprintln(charges, drawn)
	}); err != nil {
		return "", err
	}
	if _, err := restate.Run(ctx, func(restate.RunContext) (bool, error) {
		if _, err := os.Stat(path + ".fixed"); err != nil {
			return false, restate.ToTerminalError(errors.New("unknown carrier"))
		}
		return true, nil
	}); err != nil {
		return "", err
	}
	return drawn, nil
}

func run(ctx restate.WorkflowContext, _ restate.Void) (string, error) {
	return restate.Promise[string](ctx, "clicked").Result()
}

func click(ctx restate.WorkflowSharedContext, value string) (restate.Void, error) {
	return restate.Void{}, restate.Promise[string](ctx, "clicked").Resolve(value)
}

func endpoint() *server.Restate {
	return server.NewRestate().
		Bind(restate.NewObject("Counter").
			Handler("add", restate.NewObjectHandler(add)).
			Handler("get", restate.NewObjectSharedHandler(get))).
		Bind(restate.NewService("Greeter").
			Handler("greet", restate.NewServiceHandler(greet)).
			Handler("refuse", restate.NewServiceHandler(refuse)).
			Handler("order", restate.NewServiceHandler(order)).
			Handler("ask", restate.NewServiceHandler(ask))).
		Bind(restate.NewWorkflow("Signup").
			Handler("run", restate.NewWorkflowHandler(run)).
			Handler("click", restate.NewWorkflowSharedHandler(click)))
}

func main() {
	log.Fatal(endpoint().Start(context.Background(), "127.0.0.1:"+os.Args[1]))
}
