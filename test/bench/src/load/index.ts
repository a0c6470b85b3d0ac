/** What is sent to servers while they are measured. */
export {
  sagaOf,
  serviceSaga,
  tccOf,
  twoStepSaga,
  unwatchedCodeSaga,
  unwatchedSaga,
  waitingForInitiator,
} from './bodies.js';
export { checkDtmAnswer, DTM_SUBMIT_PATH, dtmPaths, dtmSaga, dtmWork } from './dtm-wire.js';
export { directWork, type Headers, payload, post, transactionWork, unwatched, type Work, withPool } from './work.js';
