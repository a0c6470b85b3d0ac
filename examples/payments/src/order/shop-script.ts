/** The script of the shop's page. */
export const SHOP_SCRIPT = `
const STATUS = { cart: 'In the cart', pending: 'Waiting for the payment', paid: 'Paid', shipped: 'Shipped', cancelled: 'Cancelled' };
const [cart, method, message, list, newer, older] = ['cart', 'method', 'message', 'orders', 'newer', 'older'].map((id) =>
  document.getElementById(id),
);
const euros = (cents) => '€' + (cents / 100).toFixed(2);
const goods = (lines) => lines.map(({ quantity, sku }) => quantity + ' × ' + sku).join(', ');
let page = 0;
let shown;
// The id stays until its order has an answer, so that pressing the button again after a failure orders nothing twice.
let nextId = crypto.randomUUID();
let isBusy = false;

async function send(method, path, body) {
  const headers = { 'x-customer': 'ada', 'x-role': 'staff', 'content-type': 'application/json' };
  const response = await fetch(path, { method, headers, body: JSON.stringify(body) }).catch(() => {
    throw new Error('The shop does not respond.');
  });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.message);
  return answer;
}

/** Runs one action at a time, and ignores the second click of a double click. */
async function act(event, action) {
  event.preventDefault();
  if (isBusy || event.detail > 1) return;
  isBusy = true;
  message.textContent = '';
  await action().then(refresh).catch((error) => (message.textContent = error.message));
  isBusy = false;
}

function show({ status, progress, message: reason }) {
  if (progress?.link) location = progress.link.url;
  else if (status === 'active') message.textContent = 'The payment is not ready yet. Please look again in a moment.';
  else if (status.startsWith('abort')) message.textContent = reason ?? 'The order could not be completed.';
}

const checkOut = (id) => send('POST', '/orders/' + id + '/checkout', {});

async function order() {
  const lines = [...new FormData(cart)].map(([sku, text]) => ({ sku, quantity: Number(text) })).filter(({ quantity }) => quantity > 0);
  if (lines.length === 0) throw new Error('The cart is empty.');
  const [id, paymentMethod] = [nextId, method.value];
  const { status } = await send('PUT', '/orders/' + id, { lines }).catch((error) => {
    if (error.message === 'The checkout has begun') nextId = crypto.randomUUID();
    throw error;
  });
  const isOpen = status === 'cart' || status === 'pending';
  const answer = isOpen && (await (paymentMethod ? send('POST', '/orders/' + id + '/charge', { paymentMethod }) : checkOut(id)));
  nextId = crypto.randomUUID();
  page = 0;
  if (answer) show(answer);
}

function element(tag, ...children) {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

function buttonsOf({ id, status, kept, returns }) {
  const button = (label, action) => Object.assign(element('button', label), { onclick: (event) => act(event, action) });
  const post = (route, body = {}) => () => send('POST', '/orders/' + id + '/' + route, body);
  const cancel = button('Cancel', post('cancel'));
  const giveBack = kept.map(({ sku }) => button('Return one ' + sku, post('returns', { id: sku + '-' + returns.length, sku, quantity: 1 })));
  if (status === 'cart' || status === 'pending') return [button('Pay', () => checkOut(id).then(show)), cancel];
  if (status === 'paid') return [button('Ship', post('ship')), cancel, ...giveBack];
  return giveBack;
}

function articleOf(order) {
  const { id, status, lines, returns, totalCents, refundCents } = order;
  const notes = [returns.length > 0 && 'Returned: ' + goods(returns) + '.', refundCents > 0 && 'Ada gets ' + euros(refundCents) + ' back.'];
  return element(
    'article',
    element('h3', STATUS[status]),
    element('p', 'Order ', element('code', id)),
    element('p', [goods(lines) + ' for ' + euros(totalCents) + '.', ...notes.filter(Boolean)].join(' ')),
    ...buttonsOf(order),
  );
}

async function refresh() {
  const { orders, hasOlder } = await send('GET', '/orders?page=' + page);
  [newer.hidden, older.hidden] = [page === 0, !hasOlder];
  if (JSON.stringify(orders) === shown) return;
  shown = JSON.stringify(orders);
  list.replaceChildren(...(orders.length > 0 ? orders.map(articleOf) : ['There are none yet.']));
}

async function poll() {
  await refresh().catch((error) => (message.textContent = error.message));
  setTimeout(poll, 1000);
}

document.getElementById('order').onclick = (event) => cart.reportValidity() && act(event, order);
newer.onclick = (event) => act(event, async () => (page -= 1));
older.onclick = (event) => act(event, async () => (page += 1));
poll();
`;
