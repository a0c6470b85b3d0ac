/** All scenarios, in the order in which they run. */
import { absentStandbyScenarios } from './absent-standby.js';
import { branchesInDoubt } from './branches-in-doubt.js';
import { brokerScenarios } from './brokers.js';
import { burstScenarios } from './bursts.js';
import { cardOutageScenarios } from './card-outage.js';
import { coordinatorKilledAtFailpoints, coordinatorKilledAtRandom, takeoverKilled } from './coordinator-killed.js';
import { coordinatorPaused, coordinatorPausedInFlush } from './coordinator-paused.js';
import { databaseCluster } from './database-cluster.js';
import { databaseKilled, databasePaused } from './database-hurt.js';
import { duplicateDeliveries } from './deliveries.js';
import { diskFull } from './disk-full.js';
import { editedBooks } from './edited-books.js';
import { embeddedScenarios } from './embedded.js';
import { externalPaymentScenarios } from './external-payments.js';
import { flashSaleScenarios } from './flash-sale.js';
import { galeraServiceScenarios } from './galera-services.js';
import { greedyCallers } from './greedy-callers.js';
import { groupedOrders } from './grouped-orders.js';
import { headStartScenarios } from './head-start.js';
import { hotRows } from './hot-rows.js';
import { isolatedNode } from './isolated-node.js';
import { lastMoment } from './last-moment.js';
import { lateCoordinator } from './late-coordinator.js';
import { lockedRow } from './locked-row.js';
import { lockScenarios } from './locks.js';
import { lostAcknowledgementsScenario } from './lost-acknowledgements.js';
import { lostCommitScenarios } from './lost-commits.js';
import { managedPlatform } from './managed-platform.js';
import { mixedWorkloadScenarios } from './mixed-workloads.js';
import { mongodb } from './mongodb.js';
import { mysqlGroup } from './mysql-group.js';
import { orderLifeScenarios } from './order-life.js';
import { orderServiceKilled } from './order-service-killed.js';
import { ordersByPatternScenarios } from './orders-by-pattern.js';
import { ordersByRpc } from './orders-by-rpc.js';
import { ordersUnderFailuresScenarios } from './orders-under-failures.js';
import { outageScenario } from './outage.js';
import { ownWritesScenarios } from './own-writes.js';
import { participantKilled, participantPaused } from './participant-hurt.js';
import { databasePartition, participantPartition } from './partitions.js';
import { paymentPageScenarios } from './payment-page.js';
import { previousBuild } from './previous-build.js';
import { primaryKilled } from './primary-killed.js';
import { prismaRestarts } from './prisma-restarts.js';
import { repeatedOrders } from './repeated-orders.js';
import { reservations } from './reservations.js';
import { restoredDatabases } from './restored-databases.js';
import { rollingRestart } from './rolling-restart.js';
import { rushScenarios } from './rush.js';
import type { Scenario } from './scenario.js';
import { subscription } from './subscription.js';
import { threeClients, threeDatabases } from './three-databases.js';
import { travelScenarios } from './travel.js';
import { nodesCutOffInTurn, nodesKilledInTurn, nodesSplit } from './two-nodes.js';
import { undecidedPayments } from './undecided-payments.js';
import { unreliableParticipants } from './unreliable-participants.js';

/** Campaigns in the same kind of shop stand side by side, so that a short run can do them in one. */
export const scenarios: readonly Scenario[] = [
  ...ordersUnderFailuresScenarios,
  unreliableParticipants,
  ...rushScenarios,
  outageScenario,
  ...ordersByPatternScenarios,
  ordersByRpc,
  ...orderLifeScenarios,
  threeDatabases,
  threeClients,
  ...absentStandbyScenarios,
  prismaRestarts,
  ...embeddedScenarios,
  ...travelScenarios,
  ...lockScenarios,
  ...galeraServiceScenarios,
  subscription,
  reservations,
  ...burstScenarios,
  ...flashSaleScenarios,
  ...mixedWorkloadScenarios,
  groupedOrders,
  repeatedOrders,
  ...externalPaymentScenarios,
  undecidedPayments,
  ...paymentPageScenarios,
  ...cardOutageScenarios,
  ...ownWritesScenarios,
  mongodb,
  ...brokerScenarios,
  databaseCluster,
  managedPlatform,
  lastMoment,
  restoredDatabases,
  ...lostCommitScenarios,
  ...headStartScenarios,
  editedBooks,
  lostAcknowledgementsScenario,
  coordinatorKilledAtFailpoints,
  coordinatorKilledAtRandom,
  lateCoordinator,
  coordinatorPaused,
  coordinatorPausedInFlush,
  participantKilled,
  participantPaused,
  orderServiceKilled,
  databaseKilled,
  databasePaused,
  participantPartition,
  databasePartition,
  branchesInDoubt,
  duplicateDeliveries,
  hotRows,
  lockedRow,
  greedyCallers,
  rollingRestart,
  takeoverKilled,
  nodesKilledInTurn,
  nodesCutOffInTurn,
  nodesSplit,
  previousBuild,
  primaryKilled,
  isolatedNode,
  mysqlGroup,
  diskFull,
];
export type { Scenario } from './scenario.js';
export { databaseCluster };
