/** Tests of services whose PostgreSQL primary has a synchronous standby. */
export { answersSuite, type Client, requestsTo } from './answers.js';
export { describeOnCluster } from './cluster.js';
export { messagesSuite } from './messages.js';
