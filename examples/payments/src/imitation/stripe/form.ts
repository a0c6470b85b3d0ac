/** Reads the parameters of a request, which Stripe's client writes as `metadata[key]=value` and `expand[0]=value`. */

export function hashIn(form: URLSearchParams, name: string): Record<string, string> {
  const members = [...form].filter(([key]) => key.startsWith(`${name}[`));
  return Object.fromEntries(members.map(([key, value]) => [key.slice(name.length + 1, -1), value]));
}

export function listIn(form: URLSearchParams, name: string): string[] {
  return Object.values(hashIn(form, name));
}
