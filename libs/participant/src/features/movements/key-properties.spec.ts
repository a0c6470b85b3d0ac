import { propertiesOf } from './keys.js';
import type { Table } from './table.js';

const tableWith = (...properties: string[]) =>
  ({ keys: properties.map((property) => ({ property, kind: 'text', fromStored: (text: string) => text })) }) as unknown as Table;

describe('the key that a recorder gets', () => {
  it('has the parts of an embedded key at their paths', () => {
    const properties = propertiesOf(tableWith('slot.room', 'slot.night'), ['a', 'b']);
    expect(properties).toEqual({ slot: { room: 'a', night: 'b' } });
  });

  it('keeps two parts with the same name apart', () => {
    expect(propertiesOf(tableWith('site.id', 'id'), ['a', 'b'])).toEqual({ site: { id: 'a' }, id: 'b' });
  });
});
