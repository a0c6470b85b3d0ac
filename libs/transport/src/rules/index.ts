/** `@assent/transport/rules`: the addresses and signing keys that a configuration may name. It does not load the HTTP and NATS clients. */
export { EgressPolicy, HostList, OriginList } from '../egress.js';
export { makeParticipantKey, participantKeyProblem } from '../signing.js';
