/// <reference lib="esnext.disposable" />

/** The absolute path of the `perdure` program. */
export const serverPath: string;
/** The absolute path of the `perdure-sim` program. */
export const simulatorPath: string;

export interface ServerOptions {
  /** More arguments for `perdure serve`, such as `["--inactivity-timeout", "0ms"]`. */
  args?: readonly string[];
  /** How long the server may take to start, in milliseconds. The default is 60,000. */
  timeoutMs?: number;
}

export interface Server {
  /** Where clients call handlers, such as `http://127.0.0.1:41234`. */
  readonly ingressUrl: string;
  readonly adminUrl: string;
  /** Registers the services that are served at `url`, and returns the id of the deployment. */
  register(url: string): Promise<string>;
  /** Kills the server with SIGKILL, and starts it again with the same data and addresses. */
  restart(): Promise<void>;
  /** Returns everything that the server has logged. */
  log(): string;
  /** Kills the server and deletes its data. Further calls do nothing. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a server on free loopback ports, with a temporary data directory. It ignores the `PERDURE_*`
 * variables of the environment, and is stopped at the latest when this process exits.
 */
export function startServer(options?: ServerOptions): Promise<Server>;

/** Give `handler`, or else `run`, `endpoint` or both. */
export interface SimulationOptions {
  /** Serves the services in this process: `restate.createEndpointHandler({ services })`. */
  handler?: (request: never, response: never) => unknown;
  /** A shell command that starts the service for each seed. It gets `PORT` and `RESTATE_INGRESS_URL`. */
  run?: string;
  /** The URL of a running service. */
  endpoint?: string;
  /** How often to repeat the test under faults, after one run without them. The default is 0. */
  seeds?: number;
  /**
   * With `"skip"`, the default, time skips to the next timer while the test waits for a result.
   * With `"manual"`, it passes only in `advance()`.
   */
  time?: "skip" | "manual";
  /** More arguments for `perdure-sim serve`, such as `["--out", "recordings"]`. */
  args?: readonly string[];
}

/** An empty simulated cluster in which the service is registered. */
export interface Simulation {
  /** 0 in the run without faults. */
  readonly seed: number;
  /** For the SDK's client: `clients.connect({ url: simulation.ingressUrl })`. */
  readonly ingressUrl: string;
  readonly adminUrl: string;
  /** The ingress for calls from the service's closures. Unlike the test's, they do not wait for working handlers. */
  readonly serviceIngressUrl: string;
  /** Lets time pass, such as `"3d"` or a number of milliseconds, and waits for all that becomes due. */
  advance(duration: string | number): Promise<void>;
  cancel(invocationId: string): Promise<void>;
  /** Returns the state of an object or workflow. A value that is not JSON is a `Uint8Array`. */
  state(service: string, key: string): Promise<Record<string, unknown>>;
}

/**
 * Runs `test` against a new simulated cluster for each seed. It rejects at the first seed in which
 * `test` throws or the simulator finds a bug, with the report and the name of a recording.
 */
export function simulate(options: SimulationOptions, test: (simulation: Simulation) => unknown): Promise<void>;
