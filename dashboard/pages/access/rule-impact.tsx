import type { JSX } from 'preact';
import type { Impact, RuleTestAnswer } from '../../../src/admin/questions/rule-tests.js';
import { ProtocolBadge, protocolName } from '../../parts/badge.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { count } from '../../parts/numbers.js';
import { Silent } from '../../parts/page.js';
import { Table } from '../../parts/table.js';
import { t } from '../../texts/texts.js';

/** Affected clients that a dialog names. */
export const IMPACT_ROWS = 6;

export interface RuleImpactProps {
  /** Null until there is one. */
  readonly preview: RuleTestAnswer | null;
  /** The rule that allows the rest will be saved too. */
  readonly allowsRest?: boolean;
}

export function impactOf(preview: RuleTestAnswer, allowsRest: boolean): Impact {
  return (allowsRest && preview.rest) || preview;
}

/** Shows which connected clients a change of rules would cut off. */
export function RuleImpact({ preview, allowsRest = false }: RuleImpactProps): JSX.Element {
  return (
    <section class="impact" aria-label={t.rules.impact} aria-live="polite">
      {preview !== null && <Findings preview={preview} impact={impactOf(preview, allowsRest)} />}
      {allowsRest && preview !== null && isFirstTopicRule(preview) && <p class="quiet">{t.rules.staysClosed}</p>}
    </section>
  );
}

function isFirstTopicRule({ isFirst, rest }: RuleTestAnswer): boolean {
  return isFirst && rest?.rule.actions.includes('publish') === true;
}

function Findings({ preview, impact }: { readonly preview: RuleTestAnswer; readonly impact: Impact }): JSX.Element {
  const { connected, idle, isLast } = preview;
  const { affected, items, queues } = impact;
  return (
    <>
      <Silent of={preview} />
      {affected < preview.affected && (
        <p class="notice warning">{t.rules.aloneCutsOff(preview.affected, connected, protocolsOf(preview))}</p>
      )}
      {affected === 0 ? (
        <p class="notice good">{connected === 0 ? t.rules.noClients : t.rules.harmless(connected)}</p>
      ) : (
        <>
          <p class="notice bad">{t.rules.cutsOff(affected, connected, protocolsOf(impact))}</p>
          <Table
            caption={t.rules.impact}
            rows={items}
            keyOf={({ protocol, clientId }) => `${protocol} ${clientId}`}
            columns={[
              { name: t.words.client, cell: ({ clientId }) => <ForeignText of={clientId} lengthMax={60} /> },
              { name: t.words.protocol, cell: ({ protocol }) => <ProtocolBadge protocol={protocol} /> },
              {
                name: t.rules.loses,
                isWide: true,
                cell: ({ losses }) =>
                  losses.map(({ action, name, isPartial }) => (
                    <div key={`${action} ${name}`}>
                      {t.rules.losses[action]} <ForeignText of={name} lengthMax={60} /> {isPartial && t.rules.inPart}
                    </div>
                  )),
              },
            ]}
          />
        </>
      )}
      {queues.affected > 0 && (
        <p class="notice bad">
          {t.rules.cutsOffQueues(count(queues.affected))}{' '}
          <ForeignText of={queues.items.map(({ queue }) => queue).join(', ')} lengthMax={200} />
        </p>
      )}
      {isLast && <p class="notice warning">{t.rules.last}</p>}
      <p class="quiet">
        {affected > items.length && t.rules.moreClients(count(affected - items.length))} {idle > 0 && t.rules.idle(idle)} {t.rules.offline}
      </p>
    </>
  );
}

function protocolsOf({ byProtocol }: Impact): string {
  return Object.entries(byProtocol)
    .sort(([left], [right]) => right.localeCompare(left))
    .map(([protocol, clients]) => `${count(clients)} ${protocolName(protocol)}`)
    .join(', ');
}
