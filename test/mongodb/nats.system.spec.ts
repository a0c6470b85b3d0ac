/** The outbox on MongoDB publishes to NATS. */
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { describeOnNats, type NatsServer, startNats } from '../support/nats.js';
import { until } from '../support/until.js';
import { describeOnMongo, useGround, useShop } from './support/shop.js';

describeOnMongo('the outbox on MongoDB', () => {
  describeOnNats('with NATS', () => {
    let server: NatsServer;
    const servers = () => [`127.0.0.1:${server.port}`];
    beforeAll(async () => {
      server = await startNats();
    });
    const shop = useShop(useGround(9), () => ({ outbox: { nats: { servers: servers() } } }));
    afterAll(() => server.stop());

    it('stores each event in the stream once, and remembers its place there', async () => {
      const { participant } = shop;
      const events = ['a', 'b'].map((id) => ({ topic: 'order.placed', id, key: 'k', payload: {} }));
      await participant.transaction((tx) => participant.outbox.publishAll(tx, events), { retry: true });
      const sent = () => shop.connection.collection('outbox_message').find({ state: 'sent' }).sort('seq').toArray();
      await until('both events are sent', async () => (await sent()).length === 2);
      const connection = await connect({ servers: servers() });
      const streams = await (await jetstreamManager(connection)).streams.list().next();
      await connection.close();
      expect(streams.map(({ state }) => state.messages)).toEqual([2]);
      expect((await sent()).map(({ id, brokerSeq }) => [id, brokerSeq])).toEqual([
        ['a', 1],
        ['b', 2],
      ]);
    });
  });
});
