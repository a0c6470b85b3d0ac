/** `/v1/registry`: registers service instances, and shows which instances serve which contracts. */
import { Body, Controller, Headers } from '@nestjs/common';
import { openTo } from '../rest/access/index.js';
import { type Feature, Route } from '../rest/api/route.js';
import { text, time } from '../rest/api/schemas.js';
import {
  announcementNotSigned,
  announcementRepeated,
  announcementSchema,
  endpointNotAllowed,
  nameReserved,
  notYourName,
  readAnnouncement,
  readSignature,
  signatureHeaderSchemas,
  tooManyContracts,
  tooManyInstances,
} from './announcement.js';
import { CallingHandle } from './calling.js';

const texts = { type: 'array', items: text } as const;
const list = (properties: object) => ({ type: 'array', items: { type: 'object', properties } });

const announcementResponseSchema = {
  type: 'object',
  properties: {
    heartbeatMs: {
      type: 'integer',
      description: 'Interval for repeating the announcement. After three missed intervals, the instance gets no more calls.',
    },
    contracts: {
      type: 'array',
      items: {
        type: 'object',
        required: ['name', 'state'],
        properties: { name: text, state: { type: 'string', enum: ['up', 'in_conflict'] }, detail: text },
      },
    },
  },
} as const;

const statusSchema = {
  title: 'Registry',
  type: 'object',
  properties: {
    contracts: list({
      name: text,
      state: { type: 'string', enum: ['up', 'unserved'] },
      service: text,
      version: text,
      since: time,
      endpoints: texts,
    }),
    instances: list({
      participant: text,
      instance: text,
      service: text,
      version: text,
      state: { type: 'string', enum: ['up', 'silent', 'in_conflict'] },
      contracts: list({
        name: text,
        ops: texts,
        schemaHash: { anyOf: [text, { type: 'null' }] },
        state: { type: 'string', enum: ['served', 'in_conflict'] },
      }),
      endpoints: texts,
      seenAt: time,
    }),
    unserved: {
      ...list({ participant: text, count: { type: 'integer' }, oldest: time }),
      description: 'Waiting branches whose contract has no instance.',
    },
    missing: { ...texts, description: 'Participants configured for discovery that have no announced instance.' },
  },
} as const;

@Controller()
class RegistryController {
  constructor(private readonly calling: CallingHandle) {}

  @Route('POST /v1/registry/announcements', {
    name: 'announce',
    summary: 'Registers a service instance with its contracts and endpoints',
    notes:
      'With this request, an instance of a participant [registers](participant-protocol.md#announcing-an-instance) its address and the ' +
      'contracts that it serves. The API calls the registration an `announcement`. The request needs no API key, ' +
      'because the participant authenticates by signing it with its signing key. The body can have at most 256 KiB.',
    access: openTo.public,
    body: announcementSchema,
    headers: signatureHeaderSchemas,
    answers: [
      {
        status: 200,
        meaning: 'The registration of the participant instance is stored, and is already in effect on the node that responded.',
        schema: announcementResponseSchema,
      },
    ],
    errors: [
      announcementNotSigned,
      announcementRepeated,
      nameReserved,
      notYourName,
      endpointNotAllowed,
      tooManyInstances,
      tooManyContracts,
    ],
  })
  async announce(@Headers() headers: Readonly<Record<string, string | undefined>>, @Body() body: unknown): Promise<object> {
    return this.calling.get().registry.announce(readAnnouncement(body), readSignature(headers));
  }

  @Route('GET /v1/registry', {
    name: 'registry',
    summary: 'Returns registered contracts and instances, and the branches that no instance serves',
    notes: 'The registry lists the participant instances that have registered with the coordinator, and the contracts that they serve.',
    example: 'curl -s localhost:4100/v1/registry',
    access: openTo.readers,
    answers: [{ status: 200, meaning: 'The registry.', schema: statusSchema }],
  })
  async read(): Promise<object> {
    return this.calling.get().registry.read();
  }
}

export const registry: Feature = { controllers: [RegistryController] };
