import { QueryFailedError } from 'typeorm';
import { driverErrorOf } from '../sql/index.js';

it('The error of a statement is recognized in every copy of TypeORM', async () => {
  const other = jest.requireActual<typeof import('typeorm')>('typeorm');
  const error = new other.QueryFailedError('INSERT', [], Object.assign(new Error('duplicate'), { errno: 1062 }));
  expect(error).not.toBeInstanceOf(QueryFailedError);
  expect(driverErrorOf(error)).toMatchObject({ errno: 1062 });
  for (const thrown of [new Error('other'), null, undefined, 'text']) expect(driverErrorOf(thrown)).toBeUndefined();
});
