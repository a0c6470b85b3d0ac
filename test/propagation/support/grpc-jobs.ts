/** Runs jobs in each kind of gRPC handler. */
import { resolve } from 'node:path';
import type { Duplex } from 'node:stream';
import { AssentClient } from '@assent/client';
import { Controller, UseFilters } from '@nestjs/common';
import { GrpcMethod, GrpcStreamCall, GrpcStreamMethod, Transport } from '@nestjs/microservices';
import { concatMap, type Observable } from 'rxjs';
import { freePort } from '../../support/ports.js';
import { filterOfJob, type Job, jobs } from './jobs.js';

export const GRPC_METHODS = ['run', 'watch', 'collect', 'chat', 'collectByHand', 'chatByHand'] as const;

export type GrpcClient = Record<(typeof GRPC_METHODS)[number], (request: object, ...others: object[]) => Observable<unknown>>;

/** Returns the options of a server and its clients, and its URL for `hosts`. */
export async function grpcAddress() {
  const url = `127.0.0.1:${await freePort()}`;
  const channelOptions = { 'grpc.enable_http_proxy': 0 };
  const options = { url, package: 'shop', protoPath: resolve('test/propagation/support/jobs.proto'), channelOptions };
  return { transport: Transport.GRPC, options, host: `http://${url}` };
}

@Controller()
export class GrpcJobs {
  constructor(private readonly assent: AssentClient) {}

  @GrpcMethod('Jobs')
  @UseFilters(filterOfJob)
  async run({ job }: Job, _metadata?: unknown, call?: unknown): Promise<unknown> {
    return jobs[job]!.handler(this.assent, call as never);
  }

  @GrpcMethod('Jobs')
  watch(job: Job): unknown {
    return this.run(job);
  }

  @GrpcStreamMethod('Jobs')
  collect(requests: Observable<Job>): unknown {
    return requests.pipe(concatMap((job) => this.run(job)));
  }

  @GrpcStreamMethod('Jobs')
  chat(requests: Observable<Job>): unknown {
    return requests.pipe(concatMap((job) => this.run(job)));
  }

  @GrpcStreamCall('Jobs')
  collectByHand(call: Duplex, respond: (error: unknown, reply?: unknown) => void): void {
    call.on('data', (job: Job) => void this.run(job).then((reply) => respond(null, reply), respond));
  }

  @GrpcStreamCall('Jobs')
  chatByHand(call: Duplex): void {
    const finish = (reply: unknown) => call.write(reply, () => call.end());
    call.on('data', (job: Job) => void this.run(job).then(finish, (error) => call.emit('error', error)));
  }
}
