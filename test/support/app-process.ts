/** Launches a built coordinator or service, and writes its variables. Suites, benchmarks, fault scenarios and the cluster all use it. */
import { join } from 'node:path';
import { LaunchedProcess, type LaunchOptions } from '../../libs/runtime/src/processes/index.js';

export type Variables = Readonly<Record<string, string>>;

export interface AppOptions extends LaunchOptions {
  /** The path of its main file. */
  readonly main: string;
  readonly url: string;
  /** Defaults to that of a coordinator. */
  readonly readyPath?: string;
  /** The words before the main file. Defaults to this Node, without options. */
  readonly command?: readonly string[];
}

/** The constructor returns before the process listens. No load balancer has to notice its shutdown, so that has no delay. */
export class AppProcess extends LaunchedProcess {
  readonly name: string;
  readonly url: string;
  readonly logFile: string | undefined;
  private readonly readyPath: string;

  constructor({ main, url, readyPath = '/health/ready', command = [process.execPath], env, ...options }: AppOptions) {
    super(command[0]!, [...command.slice(1), main], { ...options, env: { ASSENT_SHUTDOWN_DELAY_MS: '0', ...env } });
    this.name = options.name;
    this.url = url;
    this.logFile = options.logFile;
    this.readyPath = readyPath;
  }

  /** Waits until it accepts requests. Throws with the end of its output if it ends before, or if the time is up. */
  ready(withinMs?: number): Promise<void> {
    return this.untilOk(`${this.url}${this.readyPath}`, withinMs);
  }
}

interface Place {
  readonly port: number;
  readonly databaseUrl: string;
  /** The folder of the file through which a coordinator in development mode shares its keys with the services. */
  readonly home: string;
}

interface CoordinatorPlace extends Place {
  readonly name: string;
  /** The address of each participant. */
  readonly participants?: Variables;
}

/** What a coordinator must be told. Everything else stays as shipped. */
export function coordinatorVariables({ name, port, databaseUrl, home, participants }: CoordinatorPlace): Variables {
  const addresses = participants && Object.entries(participants).map((entry) => entry.join('='));
  return {
    ...developmentIn(home),
    ASSENT_NODE_NAME: name,
    ASSENT_HTTP_PORT: String(port),
    ASSENT_DATABASE_URL: databaseUrl,
    ...(addresses && { ASSENT_PARTICIPANTS: addresses.join() }),
  };
}

interface ShopPlace extends Omit<Place, 'home'> {
  /** A service that is given its key runs in production mode. */
  readonly keys: Pick<Place, 'home'> | { readonly key: string };
  /** Only for a service that sends requests to the coordinator. */
  readonly coordinatorUrl?: string | undefined;
  readonly natsUrl?: string | undefined;
  readonly branchesOver?: 'nats' | undefined;
}

/** What a service of the shop must be told. Orders are not shipped, and even a sold-out one reaches the coordinator. */
export function shopVariables(service: 'order' | 'inventory' | 'payment' | 'shipping', place: ShopPlace): Variables {
  const { port, databaseUrl, keys, coordinatorUrl, natsUrl, branchesOver } = place;
  const prefix = service.toUpperCase();
  return {
    ...('key' in keys ? { [`${prefix}_KEY`]: keys.key } : developmentIn(keys.home)),
    [`${prefix}_HTTP_PORT`]: String(port),
    [`${prefix}_DATABASE_URL`]: databaseUrl,
    ...(coordinatorUrl !== undefined && { [`${prefix}_COORDINATOR_URL`]: coordinatorUrl }),
    ...(natsUrl !== undefined && { ASSENT_NATS_URL: natsUrl }),
    ...(branchesOver !== undefined && { ASSENT_BRANCHES_OVER: branchesOver }),
    ...(service === 'order' && { ORDER_SHIPPING: 'off', ORDER_SOLD_OUT_MS: '0' }),
  };
}

function developmentIn(home: string): Variables {
  return { ASSENT_MODE: 'development', ASSENT_KEYS_FILE: join(home, 'keys.json') };
}
