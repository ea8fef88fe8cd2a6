import { X509Certificate } from 'node:crypto';
import { blocksOf, type PemFile } from '../../../base/pem-file.js';

/**
 * A fault of a file that OpenSSL accepts, but with which it refuses clients. A broker starts in spite of it, and warns. A renewal that
 * would introduce a severe flaw is refused, because the files in use are better.
 */
export interface FileFlaw {
  /** The name of the setting, such as `mqtt.tls.ca`. */
  readonly setting: string;
  /** A sentence that names the setting and the file. */
  readonly sentence: string;
  readonly isSevere: boolean;
}

export function flawsOfBlocks({ setting, path, isCutOff }: PemFile): FileFlaw[] {
  if (!isCutOff) return [];
  return [{ setting, sentence: `${setting} = "${path}": the file is incomplete: a block has no END line`, isSevere: true }];
}

/**
 * OpenSSL accepts a chain only if it ends at a self-signed certificate of `ca`, or at one that is marked as trusted. We do not set
 * X509_V_FLAG_PARTIAL_CHAIN: it would let in clients that existing settings refuse, and the root could no longer revoke an intermediate CA.
 */
export function flawsOfAuthorities({ setting, path, text }: PemFile): FileFlaw[] {
  const authorities = blocksOf(text, 'certificate').map((block) => {
    const { subject, issuer } = new X509Certificate(block);
    return { subject, issuer, isAnchor: subject === issuer || block.startsWith('-----BEGIN TRUSTED') };
  });
  const subjects = new Set(authorities.map(({ subject }) => subject));
  const anchors = new Set(authorities.filter(({ isAnchor }) => isAnchor).map(({ subject }) => subject));
  const orphan = authorities.find(({ subject, issuer }) => !anchors.has(subject) && !subjects.has(issuer));
  if (orphan === undefined) return [];
  const [name, issuer] = [orphan.subject, orphan.issuer].map((lines) => (lines ?? '').replaceAll('\n', ', '));
  const outcome = anchors.size === 0 ? 'every client certificate is refused' : 'its clients may be refused';
  const sentence =
    `${setting} = "${path}": "${name}" is not a root CA, and its issuer "${issuer}" is missing, so ${outcome}; ` +
    'add the CA certificates up to the root';
  return [{ setting, sentence, isSevere: anchors.size === 0 }];
}

/** The second argument has the server's certificate, and the issuers that were found in the file. */
export function flawsOfChain({ setting, path: file }: PemFile, [own, ...issuers]: readonly X509Certificate[]): FileFlaw[] {
  if (issuers.length > 0 || own.subject === own.issuer) return [];
  const issuer = (own.issuer ?? '').replaceAll('\n', ', ');
  const sentence = `${setting} = "${file}": the file lacks "${issuer}", which issued the certificate, so clients must have that CA themselves`;
  return [{ setting, sentence, isSevere: false }];
}
