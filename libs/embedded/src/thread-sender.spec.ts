import { setImmediate as endOfTurn } from 'node:timers/promises';
import { messagesIn, type Posted, ThreadSender } from './thread-sender.js';

function aSender(isBusy: () => boolean) {
  const posted: Posted<string>[] = [];
  return { posted, sender: new ThreadSender<string>({ postMessage: (one) => void posted.push(one) }, isBusy) };
}

describe('the messages to another thread', () => {
  it('are posted as one array for each turn', async () => {
    const { posted, sender } = aSender(() => true);
    for (const turn of ['ab', 'cd']) {
      for (const message of turn) sender.postSoon(message);
      await endOfTurn();
    }
    expect(posted.map((one) => messagesIn(one).join(''))).toEqual(['ab', 'cd']);
  });

  it('are not delayed if nothing else is in progress', () => {
    const { posted, sender } = aSender(() => false);
    sender.postSoon('a');
    expect(posted).toEqual(['a']);
  });

  it('keep their order if an urgent or a lone one follows', async () => {
    let isBusy = true;
    const { posted, sender } = aSender(() => isBusy);
    sender.postSoon('a');
    isBusy = false;
    sender.postSoon('b');
    sender.post('stop');
    await endOfTurn();
    expect(posted).toEqual([['a', 'b'], 'stop']);
  });
});
