/** Converts an error that ends the coordinator or a command to a message for the operator: what to correct, and no stack trace. */
import { isIPv6 } from 'node:net';

type SystemError = NodeJS.ErrnoException & { readonly address?: string; readonly port?: number };

export function messageForOperator(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // Importing the class would load zod for every usage error.
  if (error.name === 'ConfigurationError') return `${error.message}\nSee docs/reference/configuration.md.`;
  const { code, message, address, port } = error as SystemError;
  if (code === 'EADDRINUSE') return `Port ${port} is in use. Stop the other process, or set ASSENT_HTTP_PORT.`;
  if (lacksIpv6(error)) {
    const remedy = 'To listen on IPv4, set ASSENT_HTTP_HOST=0.0.0.0, and likewise ASSENT_DTM_HOST or --host if you use them.';
    return `This machine has no IPv6, or lacks the address ${address}. ${remedy}`;
  }
  return code === 'EACCES' && port !== undefined ? `Permission denied for port ${port}. Set ASSENT_HTTP_PORT above 1023.` : message;
}

/** The first code comes from a kernel without IPv6, and the second from one in which it is turned off. */
function lacksIpv6({ syscall, code, address = '' }: SystemError): boolean {
  return syscall === 'listen' && isIPv6(address) && (code === 'EAFNOSUPPORT' || code === 'EADDRNOTAVAIL');
}
