/**
 * Makes the variables of compose.yml, with new secrets: `node deploy/make-env.mjs deploy/.env`. What the file has stays, because MySQL keeps
 * the passwords with which it was first started. Without a file it prints all variables. Needs no packages.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';

/** Windows editors and shells may save UTF-16, which they begin with a byte order mark. */
const ENCODING_BY_MARK = { fffe: 'utf-16le', feff: 'utf-16be' };

function decodeOrExit() {
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // UTF-16 without a mark is also valid UTF-8.
    if (!text.includes('\0')) return text;
  } catch {
    // The message below gives the remedy.
  }
  console.error(`${file} cannot be decoded, and is unchanged. Save the file as UTF-8.`);
  process.exit(1);
}

const [file] = process.argv.slice(2);
const bytes = file !== undefined && existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
const encoding = ENCODING_BY_MARK[bytes.toString('hex', 0, 2)] ?? 'utf-8';
const former = decodeOrExit();

/** The first word of a variable's value in the file, without quotation marks. */
function formerValueOf(name) {
  const line = new RegExp(`^[ \\t]*(?:export +)?${name}[ \\t]*[=:][^\\S\\n]*(\\S+)`, 'm').exec(former);
  return line?.[1].replace(/["']/g, '');
}

/** 256 random bits. */
const secret = (encoding) => randomBytes(32).toString(encoding);

const inventoryApiKey = formerValueOf('INVENTORY_API_KEY') ?? `assent_${secret('base64url')}`;
const paymentApiKey = formerValueOf('PAYMENT_API_KEY') ?? `assent_${secret('base64url')}`;

const settings = {
  // Prefix of container names, and of the services in Loki.
  COMPOSE_PROJECT_NAME: 'assent',
  // Signing keys of calls to participants.
  ORDER_KEY: `whsec_${secret('base64')}`,
  INVENTORY_KEY: `whsec_${secret('base64')}`,
  PAYMENT_KEY: `whsec_${secret('base64')}`,
  SHIPPING_KEY: `whsec_${secret('base64')}`,
  // API keys of the coordinator.
  ORDER_API_KEY: `assent_${secret('base64url')}`,
  SHIPPING_API_KEY: `assent_${secret('base64url')}`,
  OPERATOR_API_KEY: `assent_${secret('base64url')}`,
  ADMIN_API_KEY: `assent_${secret('base64url')}`,
  // Optional, for orders with the mode `rpc`: two more API keys, the coordinator's list of them, and the secret in the messages.
  INVENTORY_API_KEY: inventoryApiKey,
  PAYMENT_API_KEY: paymentApiKey,
  SHOP_RPC_API_KEYS: `inventory:service=${inventoryApiKey},payment:service=${paymentApiKey}`,
  SHOP_RPC_KEY: secret('base64url'),
  // Give operators access to dead letters and outboxes, the merchant to prices, stock and accounts, and the warehouse to its shipments.
  ORDER_OPERATOR_KEY: secret('base64url'),
  INVENTORY_OPERATOR_KEY: secret('base64url'),
  PAYMENT_OPERATOR_KEY: secret('base64url'),
  SHIPPING_OPERATOR_KEY: secret('base64url'),
  // Hexadecimal, because passwords are part of URLs.
  MYSQL_ROOT_PASSWORD: secret('hex'),
  ASSENT_DATABASE_PASSWORD: secret('hex'),
  SHOP_DATABASE_PASSWORD: secret('hex'),
  GRAFANA_ADMIN_PASSWORD: secret('hex'),
};

const isMissing = ([name]) => formerValueOf(name) === undefined;
const missing = Object.entries(settings).filter(isMissing);
const lines = missing.map(([name, value]) => `${name}=${value}\n`).join('');

if (file === undefined) process.stdout.write(lines);
else {
  writeFileSync(file, `${former}${/[^\n]$/.test(former) ? '\n' : ''}${lines}`, { mode: 0o600 });
  console.log(`${file}: ${missing.length} of ${Object.keys(settings).length} variables are new`);
  if (encoding !== 'utf-8') console.log(`${file}: converted from UTF-16 to UTF-8, which Compose expects`);
  const isOpenToOthers = process.platform !== 'win32' && (statSync(file).mode & 0o044) !== 0;
  if (isOpenToOthers) console.warn(`Warning: other users can read the secrets in ${file}. Restrict it with chmod 600.`);
}
