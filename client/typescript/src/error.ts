// The error that all calls throw.

/** Every code except "unknown" means that the call had no effect. */
export type ErrorCode =
  | "invalid" | "unauthorized" | "denied" | "not_found" | "conflict" | "stale" | "too_big" | "busy" | "corrupt"
  | "version" | "unavailable" | "full" | "unknown";

interface ErrorDetails {
  cause?: unknown;
  tag?: string;
  key?: Buffer;
}

export class AregError extends Error {
  override readonly name = "AregError";
  /** After a failed condition of a put or a delete: the key's present tag. */
  readonly tag?: string;
  /** After a failed condition of a transaction: its key. */
  readonly key?: Buffer;

  constructor(readonly code: ErrorCode, message: string, details: ErrorDetails = {}) {
    super(message, details);
    this.tag = details.tag;
    this.key = details.key;
  }
}

export function hasCode(error: unknown, ...codes: (ErrorCode | undefined)[]): error is AregError {
  return error instanceof AregError && codes.includes(error.code);
}

/** What `error` becomes if an earlier try of the same call may take effect. */
export function asUnknown(error: unknown): AregError {
  if (hasCode(error, "unknown")) return error;
  const message = `the write may take effect now, later or never: ${describe(error)}`;
  return new AregError("unknown", message, { cause: error });
}

/** For catch(): this error gives the result undefined. */
export function ignore(code: ErrorCode): (error: unknown) => undefined {
  return (error) => {
    if (!hasCode(error, code)) throw error;
  };
}

export function describe(error: unknown): string {
  if (error instanceof AggregateError) return error.errors.map(describe).join("; "); // A host with several addresses.
  return error instanceof Error ? error.message : String(error);
}
