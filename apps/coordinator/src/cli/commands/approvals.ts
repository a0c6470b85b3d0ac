/** Defines `assent approvals`, with which a second person approves or rejects an operator action. */
import type { Command } from 'commander';
import { bareId, countFrom, restCommand, restGroup, type Terminal } from '../command.js';
import type { RestOptions } from '../rest/api.js';
import type { ListApprovalsOptions } from '../rest/approvals.js';

const ID = '0199c2a0-7c1e-7a0b-9c55-0242ac120009';
const load = () => import('../rest/approvals.js');

type DecisionOptions = RestOptions & { readonly comment: string };

export function approvalsCommand(terminal: Terminal): Command {
  return restGroup(
    terminal,
    'approvals',
    [`assent approvals approve ${ID} --comment "confirmed by the bank"`],
    [
      restCommand(terminal, 'approvals list', ['assent approvals list'])
        .description('List approval requests, oldest first')
        .option('--state <state>', 'pending, approved, rejected or expired', 'pending')
        .option('--limit <count>', 'requests per page, at most 100', countFrom(1, 100), 100)
        .option('--after <id>', 'continue after the previous page')
        .action(async (options: ListApprovalsOptions) => (await load()).listApprovals(terminal, options)),
      restCommand(terminal, 'approvals show', [`assent approvals show ${ID}`])
        .description('Show an approval request: who made it, why, and the effect of its action')
        .argument('<id>', 'id of the request', bareId)
        .action(async (id: string, options: RestOptions) => (await load()).showApproval(terminal, id, options)),
      restCommand(terminal, 'approvals approve', [`assent approvals approve ${ID} --comment "confirmed by the bank"`])
        .description('Approve a request that another person made, and run its action')
        .argument('<id>', 'id of the request', bareId)
        .requiredOption('--comment <text>', 'one-line reason for the audit log')
        .action(async (id: string, options: DecisionOptions) => (await load()).decide(terminal, 'approve', id, options)),
      restCommand(terminal, 'approvals reject', [`assent approvals reject ${ID} --comment "not confirmed by the bank"`])
        .description('Reject a request, or withdraw your own')
        .argument('<id>', 'id of the request', bareId)
        .requiredOption('--comment <text>', 'one-line reason for the audit log')
        .action(async (id: string, options: DecisionOptions) => (await load()).decide(terminal, 'reject', id, options)),
    ],
  ).description('Approve or reject actions that need a second person');
}
