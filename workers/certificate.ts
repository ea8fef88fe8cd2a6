import { type CertificateTerms, issueCertificate } from '../src/runtime/core/tls/issue-certificate.js';

/* A process that issues development certificates until its parent disconnects. Started by runtime/core/tls/development-authority.ts. */
process.on('message', async (terms: CertificateTerms) => process.send?.(await issueCertificate(terms)));
