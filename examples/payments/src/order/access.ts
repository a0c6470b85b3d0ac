/** Stands for your authentication. This one believes the headers `x-customer` and `x-role`, so the service listens only on 127.0.0.1. */
import type { IncomingMessage } from 'node:http';
import { type CanActivate, createParamDecorator, type ExecutionContext, Injectable, UnauthorizedException } from '@nestjs/common';

const headersOf = (context: ExecutionContext) => context.switchToHttp().getRequest<IncomingMessage>().headers;

export const CustomerId = createParamDecorator((_: unknown, context: ExecutionContext) => {
  const id = headersOf(context)['x-customer'];
  if (typeof id !== 'string' || !/^[a-z\d-]{1,40}$/.test(id)) throw new UnauthorizedException('Send the header x-customer: ada');
  return id;
});

@Injectable()
export class StaffOnly implements CanActivate {
  canActivate(context: ExecutionContext) {
    if (headersOf(context)['x-role'] !== 'staff') throw new UnauthorizedException('Send the header x-role: staff');
    return true;
  }
}
