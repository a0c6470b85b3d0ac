import { coordinatorVariables, shopVariables } from '../../../support/app-process.js';

/** The services of the shop; each is a participant. */
export const participantNames = ['inventory', 'payment', 'order', 'shipping'] as const;

export type ParticipantName = (typeof participantNames)[number];
export type ServiceName = 'coordinator' | ParticipantName;

export interface Addresses {
  readonly home: string;
  readonly ports: Readonly<Record<ServiceName, number>>;
  /** Database of each service. */
  readonly databases: Readonly<Record<ServiceName, string>>;
  /** Where coordinators are reached. */
  readonly coordinatorUrl: string;
  /** Where coordinators call the participants. */
  readonly participants: string;
  /** Inventory and order service exchange events there; all are called there with `branchesOver`. */
  readonly natsUrl?: string | undefined;
}

export interface Differences {
  /** `ASSENT_DEMO_FAULTS` of inventory and payment. */
  readonly participantFaults?: string;
  readonly coordinatorEnv?: Readonly<Record<string, string>>;
  readonly orderEnv?: Readonly<Record<string, string>>;
  /** How coordinators call the participants; by default over HTTP. Starts a NATS server. */
  readonly branchesOver?: 'nats';
  /** Enables orders with the mode `rpc`. Needs a NATS server. */
  readonly hasRpc?: boolean;
}

type Environment = Readonly<Record<string, string>>;

export function coordinatorEnvironment(
  { home, ports, databases, participants, natsUrl }: Addresses,
  { coordinatorEnv, branchesOver }: Differences,
): Environment {
  return {
    ...coordinatorVariables({ name: 'faults-1', port: ports.coordinator, databaseUrl: databases.coordinator, home }),
    ASSENT_PARTICIPANTS: participants,
    ...(branchesOver === 'nats' && natsUrl !== undefined && { ASSENT_NATS_URL: natsUrl }),
    ...coordinatorEnv,
  };
}

export function participantEnvironment(
  name: ParticipantName,
  { home, ports, databases, coordinatorUrl, natsUrl }: Addresses,
  { participantFaults, orderEnv, branchesOver, hasRpc = false }: Differences,
): Environment {
  const sendsRequests = name === 'order' || name === 'shipping' || hasRpc;
  const usesNats = name === 'inventory' || name === 'order' || branchesOver === 'nats';
  return {
    ...shopVariables(name, {
      port: ports[name],
      databaseUrl: databases[name],
      keys: { home },
      coordinatorUrl: sendsRequests ? coordinatorUrl : undefined,
      natsUrl: usesNats ? natsUrl : undefined,
      branchesOver,
    }),
    // For decisions on prepared XA branches. Calls go to the addresses in ASSENT_PARTICIPANTS.
    ...((name === 'inventory' || name === 'payment') && {
      ASSENT_ANNOUNCE_TO: coordinatorUrl,
      ASSENT_ANNOUNCE_AS: `http://127.0.0.1:${ports[name]}`,
    }),
    ...(hasRpc && { SHOP_RPC_URL: natsUrl, SHOP_RPC_KEY: 'the-key-of-the-fault-campaign' }),
    ...(name === 'order' && { ORDER_READ_OUTCOMES_MS: '1000', ...orderEnv }),
    ...((name === 'inventory' || name === 'payment') && participantFaults !== undefined && { ASSENT_DEMO_FAULTS: participantFaults }),
  };
}
