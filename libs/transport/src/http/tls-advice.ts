/** Names the mistakes with TLS that a server reports only by closing the connection, or with an alert of the TLS library. */

interface Target {
  readonly secure: boolean;
  /** Absent for a server that is never shown the client certificate. */
  readonly clientCertificate?: (() => object | undefined) | undefined;
}

const HUNG_UP = /^(?:UND_ERR_SOCKET|ECONNRESET|EPIPE)$/;
const NO_TLS = /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;
const REFUSED_CERTIFICATE = /^ERR_SSL_.*ALERT_.*(?:CERTIFICATE|UNKNOWN_CA|HANDSHAKE_FAILURE)/;

/** Describes the error of a server that has not responded yet. Returns `undefined` if TLS cannot be its cause. */
export function withTlsAdvice({ code = '', message }: NodeJS.ErrnoException, target: Target): string | undefined {
  if (NO_TLS.test(code)) return `${code}. The service does not seem to use TLS, so try an http:// URL`;
  if (REFUSED_CERTIFICATE.test(code)) return `${code}. ${certificateAdvice(target)}`;
  if (!HUNG_UP.test(code)) return undefined;
  return `${message}. ${target.secure ? certificateAdvice(target) : 'If the service uses TLS, its URL must begin with https://'}`;
}

function certificateAdvice({ clientCertificate }: Target): string {
  const condition = 'If the service requires a client certificate';
  if (clientCertificate === undefined) return `${condition}, list it in ASSENT_PARTICIPANTS, and set ASSENT_CALL_TLS_CERT_FILE`;
  if (clientCertificate() === undefined) return `${condition}, set ASSENT_CALL_TLS_CERT_FILE and ASSENT_CALL_TLS_KEY_FILE`;
  return `${condition}, check that it accepts the one in ASSENT_CALL_TLS_CERT_FILE`;
}
