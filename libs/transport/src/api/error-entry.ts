/** The form of an entry in the catalogue of errors, whose parts are in several files. */

/** The description of an error of the REST API. Clients can rely on its code and status; `title` and `help` may change. */
export interface ErrorEntry {
  readonly status: number;
  /** Short description, the same for every occurrence. At most 60 characters, no full stop. */
  readonly title: string;
  /** What the user can do about it. */
  readonly help: string;
}
