export const parts: Readonly<Record<string, { readonly suites: { readonly folders: readonly string[] } }>>;
