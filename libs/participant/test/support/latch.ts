/** Lets a test and the code under test wait for each other: one awaits `opened`, the other calls `open`. */
export class Latch {
  private release: () => void = () => undefined;
  readonly opened = new Promise<void>((resolve) => {
    this.release = resolve;
  });

  open(): void {
    this.release();
  }
}
