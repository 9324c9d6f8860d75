/** An error that the client gets as an HTTP status and `{"message": ...}`, which Docker's clients print. */
export class HttpRefusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}
