import type { Settings } from './schema.js';

export function grpcNeedsToken({ grpc, metadata, security }: Settings): boolean {
  return metadata.token !== '' || grpc.require_token || security.profile === 'hardened';
}

/** Says what a gRPC port without a token exposes. Returns null if the port is closed or needs a token. */
export function grpcExposureOf(settings: Settings): string | null {
  const { enabled, tls } = settings.grpc;
  if (!enabled || grpcNeedsToken(settings)) return null;
  const callers = tls.ca === '' ? 'every program on this machine' : 'every program on this machine with a certificate of grpc.tls.ca';
  return (
    `the gRPC port needs no token, so ${callers} can administer the broker, create API tokens, and read messages and password hashes; ` +
    'set grpc.require_token = true'
  );
}
