/** The HTTP API of accounts: opens and lists them, and returns the totals of all money. Amounts are in minor units (cents). */
import { readInput, ServiceProblem } from '@assent/service';
import { Body, Controller, Get, Param, Put, Query, UseGuards } from '@nestjs/common';
import { LocalTransactions, OperatorGuard } from 'assent/participant';
import { DataSource, MoreThan } from 'typeorm';
import { z } from 'zod';
import { Account } from './accounts.js';
import { accountId } from './contracts/index.js';
import { type MoneyTotals, openAccount, readTotals, wasOpened } from './ledger.js';

const NewAccount = z.strictObject({ balance: z.number().int().min(0).max(1_000_000_000_000) });

const Page = z.object({
  /** The last account of the previous page. */
  after: accountId.optional(),
  limit: z.coerce.number().int().min(1).max(1_000).default(100),
});

@Controller()
export class AccountController {
  constructor(private readonly dataSource: DataSource) {}

  @Get('accounts')
  list(@Query() query: unknown): Promise<Account[]> {
    const { after, limit } = readInput(Page, query);
    const where = after === undefined ? {} : { id: MoreThan(after) };
    return this.dataSource.manager.find(Account, { where, order: { id: 'ASC' }, take: limit });
  }

  @Get('accounts/:id')
  async show(@Param('id') param: string): Promise<Account> {
    const id = readInput(accountId, param);
    const account = await this.dataSource.manager.findOneBy(Account, { id });
    if (account !== null) return account;
    const isLost = await wasOpened(this.dataSource.manager, id);
    throw new ServiceProblem(
      404,
      'unknown_account',
      isLost ? lostAccount(id) : `There is no account "${id}". Open it by PUT /accounts/${id}.`,
    );
  }

  /** Opens an account. An existing one is not changed, so that the request can be repeated. */
  @Put('accounts/:id')
  @UseGuards(OperatorGuard)
  async open(@Param('id') param: string, @Body() body: unknown): Promise<Account> {
    const id = readInput(accountId, param);
    const { balance } = readInput(NewAccount, body);
    const { manager } = this.dataSource;
    if (!(await manager.existsBy(Account, { id }))) await this.create(id, balance);
    return manager.findOneByOrFail(Account, { id });
  }

  @Get('totals')
  totals(): Promise<MoneyTotals> {
    return readTotals(this.dataSource.manager);
  }

  private async create(id: string, balance: number): Promise<void> {
    try {
      await LocalTransactions.of(this.dataSource).run((manager) => openAccount(manager, id, balance), { retry: true });
    } catch (error) {
      const { manager } = this.dataSource;
      // A concurrent request opened it first.
      if (await manager.existsBy(Account, { id })) return;
      throw (await wasOpened(manager, id)) ? new ServiceProblem(409, 'account_row_lost', lostAccount(id)) : error;
    }
  }
}

function lostAccount(id: string): string {
  return `The account "${id}" has entries in the ledger, but its row is lost. Insert it again with the sums of its rows in ledger_entry.`;
}
