/** Lets the compiler tell whether a type survives JSON, so that editors and linters can mark a call without failing the build. */

/** Types can be cyclic, as entities with relations are, so the search ends after this many levels. */
type Levels = [1, 1, 1, 1];

type Changes<T, Left> = 0 extends 1 & T
  ? never
  : T extends { toJSON(): string | number } | ArrayBufferView
    ? true
    : Left extends [unknown, ...infer Rest]
      ? T extends readonly (infer Item)[]
        ? Changes<Item, Rest>
        : T extends object
          ? { [Key in keyof T]-?: Changes<T[Key], Rest> }[keyof T]
          : never
      : never;

/** `void` and `unknown` promise nothing. */
type MayBeUndefined<T> = Promise<void> extends Promise<T> ? never : undefined extends T ? true : never;

/** `Then` if a value of type `T` may differ after JSON, as a `Date` or `undefined` does, and otherwise `never`. */
export type IfJsonChanges<T, Then> = true extends Changes<T, Levels> | MayBeUndefined<T> ? Then : never;
