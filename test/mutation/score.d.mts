export interface Mutant {
  readonly status: 'Killed' | 'Timeout' | 'Survived' | 'NoCoverage' | 'RuntimeError';
  readonly file: string;
  readonly line: number;
  readonly original: string;
  readonly replacement: string;
}

export function judge(name: string, floor: number, mutants: readonly Mutant[]): { passes: boolean; details: string[]; summary: string };
