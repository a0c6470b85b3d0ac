/** Answers a message whose branch was rejected. A service with recent `defaults` does that without this filter. */
import { Catch, type RpcExceptionFilter } from '@nestjs/common';
import { BranchRejectedError } from 'assent/client';
import { type Observable, throwError } from 'rxjs';

@Catch(BranchRejectedError)
export class RejectionFilter implements RpcExceptionFilter<BranchRejectedError> {
  catch({ code, message }: BranchRejectedError): Observable<never> {
    return throwError(() => ({ status: 'error', code, message }));
  }
}
