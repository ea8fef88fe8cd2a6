import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { StreamPage, StreamRow, StreamRowSettings } from '../../../src/admin/questions/streams.js';
import { ask } from '../../api/ask.js';
import type { FieldsOf } from '../../api/fields.js';
import { Amount, amountOf } from '../../parts/amount.js';
import { ForeignText } from '../../parts/foreign-text.js';
import { Choice, Field, Form, type Outcome, TextArea, Tick, textOf } from '../../parts/form.js';
import { count, duration, size } from '../../parts/numbers.js';
import { Box, Facts } from '../../parts/page.js';
import { isAdmin } from '../../shell/operator.js';
import { t } from '../../texts/texts.js';
import { useOffersTier } from './remote-storage.js';

const PARTITIONS_MAX = 100_000;
const PRIORITY_MAX = 1000;
const LIMITS = ['retention_time', 'retention_bytes', 'retention_records'] as const;
const words = t.streamSettings;

type Editable = StreamRowSettings & Pick<StreamRow, 'partitions' | 'filters'>;
type Retention = Pick<StreamRowSettings, 'retention_time' | 'retention_bytes'>;
type Tier = Pick<StreamRowSettings, 'tier' | 'local_retention_time' | 'local_retention_bytes'>;

/** The limits of a stream, such as "7 d" and "1 GiB per partition". */
export function retentionOf({ retention_time: timeMs, retention_bytes: bytes, retention_records: records }: StreamRowSettings): string[] {
  const limits = [
    timeMs > 0 && duration(timeMs),
    bytes > 0 && t.streams.perPartition(size(bytes)),
    records > 0 && t.streams.perPartition(t.streams.recordCount(count(records))),
  ].filter((limit) => limit !== false);
  return limits.length === 0 ? [t.streams.forever] : limits;
}

export function RetentionFields({ of }: { readonly of: Retention }): JSX.Element {
  const { noLimit } = t.words;
  return (
    <>
      <Amount
        name="retention_time"
        kind="duration"
        label={words.retentionTime}
        defaultValue={of.retention_time || null}
        placeholder={noLimit}
      />
      <Amount
        key={of.retention_bytes}
        name="retention_bytes"
        kind="size"
        label={words.retentionBytes}
        defaultValue={of.retention_bytes || null}
        placeholder={noLimit}
      />
    </>
  );
}

/** The local limits are shown only with a tier, and nothing is shown where there is no remote store. */
export function TierFields({ of }: { readonly of: Tier }): JSX.Element | null {
  const [tier, setTier] = useState<string>(of.tier);
  if (!useOffersTier() && of.tier === 'off') return null;
  const { noLimit } = t.words;
  return (
    <>
      <Choice name="tier" label={words.tier} hint={words.tierHint} value={tier} options={Object.entries(words.tiers)} onChange={setTier} />
      {tier !== 'off' && (
        <>
          <Amount
            name="local_retention_time"
            kind="duration"
            label={words.localTime}
            defaultValue={of.local_retention_time || null}
            placeholder={noLimit}
          />
          <Amount
            name="local_retention_bytes"
            kind="size"
            label={words.localBytes}
            defaultValue={of.local_retention_bytes || null}
            placeholder={noLimit}
          />
        </>
      )}
    </>
  );
}

/** Fields that the form does not show keep the values of `before`. */
export function tierOf(fields: FormData, before: Tier): Tier {
  const tier = (textOf(fields, 'tier') || before.tier) as Tier['tier'];
  const limitOf = (name: Exclude<keyof Tier, 'tier'>): number => (tier === 'off' ? before[name] : (amountOf(fields, name) ?? 0));
  return { tier, local_retention_time: limitOf('local_retention_time'), local_retention_bytes: limitOf('local_retention_bytes') };
}

export function FilterFields({ of }: { readonly of: Pick<Editable, 'filters' | 'priority'> }): JSX.Element {
  return (
    <>
      <TextArea name="filters" rows={2} label={words.filters} hint={words.filtersHint} defaultValue={of.filters.join('\n')} />
      <Field
        name="priority"
        type="number"
        min={-PRIORITY_MAX}
        max={PRIORITY_MAX}
        label={words.priority}
        hint={words.priorityHint}
        defaultValue={of.priority}
      />
    </>
  );
}

/** The fields that the forms for a new and for an existing stream have in common. */
export function basicsOf(fields: FormData): Retention & Pick<Editable, 'compact' | 'partitions' | 'filters' | 'priority'> {
  return {
    retention_time: amountOf(fields, 'retention_time') ?? 0,
    retention_bytes: amountOf(fields, 'retention_bytes') ?? 0,
    compact: fields.has('compact'),
    partitions: Number(textOf(fields, 'partitions')),
    priority: Number(textOf(fields, 'priority')),
    filters: textOf(fields, 'filters')
      .split(/\r?\n/)
      .map((line) => line.trim())
      .filter(Boolean),
  };
}

/** The API refuses small numbers without a unit, which are usually meant as something else. */
export function withUnits(settings: Partial<Editable>): Pick<FieldsOf<'stream-change'>, keyof Editable> {
  const unitOf = (name: string): string => (name.endsWith('_time') ? 'ms' : name.endsWith('_bytes') ? 'B' : '');
  return Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, unitOf(name) ? `${value}${unitOf(name)}` : value]));
}

export function withWarnings(text: string, warnings: readonly string[]): Outcome {
  return warnings.length === 0 ? text : { warning: [text, ...warnings.map(t.streams.warning)].join(' ') };
}

function editedOf(fields: FormData, before: Editable): Editable {
  return {
    ...before,
    ...tierOf(fields, before),
    ...basicsOf(fields),
    retention_records: Number(textOf(fields, 'retention_records')),
    tombstone_time: amountOf(fields, 'tombstone_time') ?? 0,
    key: textOf(fields, 'key'),
    qos0: fields.has('qos0'),
    store_origin: fields.has('store_origin'),
    flush: textOf(fields, 'flush') as Editable['flush'],
  };
}

export function StreamSettings({ of: stream, onSaved }: { readonly of: StreamPage; readonly onSaved: () => void }): JSX.Element {
  const { name, tenant, partitions, filters, settings } = stream;
  // The settings that the form began with, or saved last. Only fields that differ from them are sent.
  const [saved, setSaved] = useState<Editable>({ ...settings, partitions, filters });
  const [revision, setRevision] = useState(stream.revision);
  const [isLower, setIsLower] = useState(false);
  const [startsCompaction, setStartsCompaction] = useState(false);
  if (stream.origin === 'settings' || !isAdmin()) return <FixedSettings of={stream} />;
  const onEdit = (fields: FormData): void => {
    const edited = editedOf(fields, saved);
    setStartsCompaction(edited.compact && !saved.compact);
    setIsLower(LIMITS.some((limit) => (edited[limit] || Number.POSITIVE_INFINITY) < (saved[limit] || Number.POSITIVE_INFINITY)));
  };
  const onSubmit = async (fields: FormData): Promise<Outcome> => {
    const edited = editedOf(fields, saved);
    const changes = Object.entries(edited).filter(([field, value]) => String(value) !== String(saved[field as keyof Editable]));
    if (changes.length === 0) return words.unchanged;
    const request = { name, ...withUnits(Object.fromEntries(changes)), tenant, expected: revision };
    const answer = await ask('stream-change', request).finally(onSaved);
    setRevision(answer.revision);
    // A retention time or a tier ends the default size limit of the stream `mqtt`.
    const stored = name === 'mqtt' ? (await ask('stream-show', { name, tenant })).settings : edited;
    setSaved({ ...edited, retention_bytes: stored.retention_bytes });
    setIsLower(false);
    setStartsCompaction(false);
    return withWarnings(words.saved, answer.warnings);
  };
  return (
    <Box title={t.stream.editSettings}>
      <Form submit={t.words.save} onSubmit={onSubmit} onEdit={onEdit}>
        <SettingFields of={saved} isInMemory={stream.storage === 'memory'} />
        {isLower && <p class="notice warning">{words.deletes}</p>}
        {startsCompaction && <p class="notice warning">{words.compacts(count(stream.records))}</p>}
      </Form>
    </Box>
  );
}

function SettingFields({ of, isInMemory }: { readonly of: Editable; readonly isInMemory: boolean }): JSX.Element {
  const [first] = useState(of);
  const [flush, setFlush] = useState<string>(first.flush);
  const flushes = Object.entries(words.flushes).filter(([policy]) => policy === first.flush || (policy === 'none') === isInMemory);
  return (
    <>
      <RetentionFields of={{ ...first, retention_bytes: of.retention_bytes }} />
      <Field
        name="retention_records"
        type="number"
        min={0}
        label={words.retentionRecords}
        unit={words.recordsUnit}
        defaultValue={first.retention_records || ''}
        placeholder={t.words.noLimit}
      />
      {!isInMemory && <TierFields of={first} />}
      <Tick name="compact" label={words.compact} defaultChecked={first.compact} />
      <Amount
        name="tombstone_time"
        kind="duration"
        required
        label={words.tombstoneTime}
        hint={words.tombstoneHint}
        defaultValue={first.tombstone_time}
      />
      <PartitionsField least={first.partitions} value={first.partitions} />
      <Choice name="flush" label={words.flush} value={flush} options={flushes} onChange={setFlush} />
      <FilterFields of={first} />
      <Field name="key" label={words.key} hint={words.keyHint} defaultValue={first.key} maxLength={1024} />
      <Tick name="qos0" label={words.qos0} defaultChecked={first.qos0} />
      <Tick name="store_origin" label={words.storeOrigin} defaultChecked={first.store_origin} />
    </>
  );
}

export function PartitionsField({ least, value }: { readonly least: number; readonly value: number }): JSX.Element {
  return (
    <Field
      name="partitions"
      type="number"
      required
      min={least}
      max={PARTITIONS_MAX}
      defaultValue={value}
      label={t.streams.partitions}
      hint={words.partitionsHint}
    />
  );
}

function tierFacts({ tier, local_retention_time: timeMs, local_retention_bytes: bytes }: Tier): [string, string][] {
  if (tier === 'off') return [];
  return [
    [words.tier, words.tiers[tier]],
    [words.localTime, timeMs > 0 ? duration(timeMs) : t.words.noLimit],
    [words.localBytes, bytes > 0 ? size(bytes) : t.words.noLimit],
  ];
}

function FixedSettings({ of: { origin, filters, settings } }: { readonly of: StreamRow }): JSX.Element {
  const yesOrNo = (isSo: boolean): string => (isSo ? t.parts.yes : t.parts.no);
  return (
    <Box title={t.stream.editSettings}>
      <p class="quiet">{origin === 'settings' ? words.ofFile : words.forAdmins}</p>
      <Facts
        facts={[
          [t.streams.retention, retentionOf(settings).join(', ')],
          ...tierFacts(settings),
          [t.streams.compacted, yesOrNo(settings.compact)],
          [words.tombstoneTime, duration(settings.tombstone_time)],
          [words.flush, words.flushes[settings.flush]],
          [words.filters, filters.length === 0 ? '–' : <ForeignText of={filters.join(', ')} />],
          [words.priority, String(settings.priority)],
          [words.key, <ForeignText key="key" of={settings.key} />],
          [words.qos0, yesOrNo(settings.qos0)],
          [words.storeOrigin, yesOrNo(settings.store_origin)],
        ]}
      />
    </Box>
  );
}
