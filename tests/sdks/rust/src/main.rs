//! The services of ../../check.py, with the Rust SDK.
use restate_sdk::prelude::*;
use std::time::Duration;

struct Counter;

#[restate_sdk::object]
impl Counter {
    #[handler]
    async fn add(&self, ctx: ObjectContext<'_>, amount: u64) -> Result<u64, TerminalError> {
        let total = ctx.get::<u64>("total").await?.unwrap_or_default() + amount;
        ctx.set("total", total);
        Ok(total)
    }

    #[handler]
    async fn get(&self, ctx: SharedObjectContext<'_>) -> Result<u64, TerminalError> {
        Ok(ctx.get::<u64>("total").await?.unwrap_or_default())
    }
}

struct Greeter;

#[restate_sdk::service]
impl Greeter {
    #[handler]
    async fn greet(&self, ctx: Context<'_>, name: String) -> Result<String, TerminalError> {
        ctx.sleep(Duration::from_millis(10)).await?;
        let shout = || async {
            println!("the closure executes");
            Ok(name.to_uppercase())
        };
        let loud: String = ctx.run(shout).await?;
        let counter = ctx.object_client::<CounterClient>(name.clone());
        let total = counter.add(1).call().await?;
        counter.add(10).send();
        Ok(format!("Hello {loud} {total}"))
    }

    #[handler]
    async fn refuse(&self, _ctx: Context<'_>) -> Result<String, TerminalError> {
        Err(TerminalError::new_with_code(418, "no coffee"))
    }

    #[handler]
    async fn ask(&self, ctx: Context<'_>, key: String) -> Result<String, TerminalError> {
        let (id, answer) = ctx.awakeable::<String>();
        let signup = ctx.workflow_client::<SignupClient>(key);
        signup.click(id).call().await?;
        answer.await
    }
}

struct Signup;

#[restate_sdk::workflow]
impl Signup {
    #[handler]
    async fn run(&self, ctx: WorkflowContext<'_>) -> Result<String, TerminalError> {
        ctx.promise::<String>("clicked").await
    }

    #[handler]
    async fn click(&self, ctx: SharedWorkflowContext<'_>, id: String) -> Result<(), TerminalError> {
        ctx.resolve_promise("clicked", id);
        Ok(())
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let port = std::env::args().nth(1).expect("give a port");
    let address = format!("127.0.0.1:{port}").parse().expect("bad port");
    let endpoint = Endpoint::builder().bind(Counter).bind(Greeter).bind(Signup);
    HttpServer::new(endpoint.build())
        .listen_and_serve(address)
        .await;
}
