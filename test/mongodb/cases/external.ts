/** External branches, whose records are the only transactions that they need. */
import { mongoDatabase } from 'assent/participant/standalone';
import { externalSuite, standaloneHost } from '../../../libs/participant/test/support/external-suite.js';
import { type Ground, useShop } from '../support/shop.js';

export function describeExternal(ground: Ground): void {
  describe('an external branch', () => {
    const shop = useShop(ground);
    describe('on three instances', () => externalSuite(standaloneHost(() => mongoDatabase(shop.connection))));
  });
}
