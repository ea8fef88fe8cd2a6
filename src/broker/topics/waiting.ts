/** An answer to a client that waits for rows of tables. */
export interface PatientAnswer {
  readonly sinceMs: number;
  /** So long a disk that is slow may keep it waiting. */
  readonly slowMsMax: number;
  readonly late: () => void;
  isLate: boolean;
}
