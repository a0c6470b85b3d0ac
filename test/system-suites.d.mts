export const longSuites: readonly string[];
export const systemSuites: readonly string[];
