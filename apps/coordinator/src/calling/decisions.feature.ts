/** The routes by which participants query the decisions for their prepared XA branches, and ask for a pending branch to be polled now. */
import { Body, Controller, Headers } from '@nestjs/common';
import { openTo } from '../rest/access/index.js';
import { engineErrors, type Feature, Route } from '../rest/api/route.js';
import { announcementNotSigned, readSignature, signatureHeaderSchemas } from './announcement.js';
import { CallingHandle } from './calling.js';
import { DecisionService, decisionsSchema, pollSchema } from './decisions.js';

const answerSchema = {
  type: 'object',
  properties: {
    decisions: {
      type: 'array',
      items: { type: 'string', enum: ['commit', 'abort', 'undecided', 'by_hand', 'unknown'] },
      description:
        'One decision per branch, in the order of the request. `undecided`: ask again. `by_hand`: an operator has resolved the branch, or retention has deleted it. `unknown`: there is no such transaction, or no such branch of this participant. Leave branches with the last two values alone, and alert a person.',
    },
    signature: {
      type: 'string',
      description:
        'Standard Webhooks signature with the key of the participant, and with the id and the timestamp of the request. It covers the RFC 8785 form of the other fields. Verify it before you commit or roll back a branch.',
    },
  },
} as const;

@Controller()
class DecisionsController {
  constructor(
    private readonly calling: CallingHandle,
    private readonly service: DecisionService,
  ) {}

  @Route('POST /v1/decisions', {
    name: 'decisions',
    summary: 'Tells a participant whether to commit or roll back its prepared XA branches',
    notes:
      'A participant sends this request to learn whether to commit or roll back the XA branches that it has prepared. It authenticates by signing the request, as it does when it [registers an instance](participant-protocol.md#announcing-an-instance).',
    access: openTo.public,
    body: decisionsSchema,
    headers: signatureHeaderSchemas,
    answers: [
      {
        status: 200,
        meaning: "The coordinator's decision, such as `commit` or `abort`, for each XA branch in the request.",
        schema: answerSchema,
      },
    ],
    errors: [announcementNotSigned, 'draining'],
  })
  async decisions(@Headers() headers: Readonly<Record<string, string | undefined>>, @Body() body: unknown): Promise<object> {
    return this.service.answer(body, readSignature(headers), this.calling.get().registry);
  }

  @Route('POST /v1/polls', {
    name: 'poll',
    summary: 'Asks the coordinator to poll a pending branch now',
    notes:
      'A participant sends this request when it has finished an operation that it had reported as pending. The ' +
      'request carries no outcome: it only makes the coordinator poll the participant now, and the participant reports the outcome in ' +
      'its response to that poll. The participant authenticates by signing the request, as it does when it [registers an ' +
      'instance](participant-protocol.md#announcing-an-instance).',
    access: openTo.public,
    body: pollSchema,
    headers: signatureHeaderSchemas,
    answers: [
      {
        status: 200,
        meaning:
          'The coordinator polls the participant for the outcome of the branch now, instead of at the next scheduled time. The request ' +
          'has no effect if the branch is not pending, or does not belong to the participant that sent it.',
        schema: { type: 'object' },
      },
    ],
    errors: [announcementNotSigned, ...engineErrors],
  })
  async poll(@Headers() headers: Readonly<Record<string, string | undefined>>, @Body() body: unknown): Promise<object> {
    return this.service.poll(body, readSignature(headers), this.calling.get().registry);
  }
}

export const decisions: Feature = { controllers: [DecisionsController], providers: [DecisionService] };
