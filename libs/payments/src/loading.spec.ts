it('loads without Nest', async () => {
  jest.doMock('@nestjs/common', () => {
    throw new Error('assent/payments has loaded Nest');
  });
  expect(Object.keys(await import('./index.js')).sort()).toEqual(['fromDecimal', 'pay', 'refund', 'servePayments', 'toDecimal']);
});
