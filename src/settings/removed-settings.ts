/* Settings that earlier versions had. They are refused like unknown ones, but with the upgrade step instead of a guess at a misspelling. */

/** The sentence that follows the name of each setting. */
export const REMOVED_SETTINGS: ReadonlyMap<string, string> = new Map([
  [
    'grpc.require_token',
    'was removed in 0.12, because gRPC calls always need a token; remove it, and send metadata.token or the token in data_path/secrets/grpc-token',
  ],
]);
