export const project: Readonly<Record<string, unknown>>;
