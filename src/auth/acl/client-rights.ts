import type { NamedAction, TopicAction } from '../../base/access-actions.js';
import type { Decision, Rights, Ruling, SubscribeAnswer } from '../ports.js';
import type { NamedRights } from './named-rights.js';
import type { ParsedRule } from './parsed-rule.js';
import { answerTo } from './subscribe-answer.js';
import { encodeLevels, matchesBytes, matchesTopic, parsePattern } from './topic-pattern.js';

/** Matching more rules for each message would cost more than looking the answer up. */
const RULES_AT_ONCE_MAX = 16;

type Qos = 0 | 1 | 2;
/** What is asked about, as explain() has it. */
type Action = TopicAction | 'receive';

const VERDICTS = { yes: 'allow', no: 'deny', guarded: 'partly' } as const satisfies Record<SubscribeAnswer, Decision['verdict']>;

/**
 * What one client may do: the few rules that concern it, in their order. The first that is about a topic decides; if none is, it is forbidden.
 *
 * A rule for some QoS is about what is asked for at that QoS: publishes, and subscriptions. A message may be received if its topic may be
 * subscribed to at any QoS. Retain flags are of no account to subscriptions.
 */
export class ClientRights implements Rights {
  readonly isUnlimited = false;
  readonly hasTopicRules = true;
  readonly #publish: readonly ParsedRule[];
  readonly #subscribe: readonly ParsedRule[];
  /** Rules that were left out, as the name of the client does not fit into them. */
  readonly #unfit: readonly ParsedRule[];
  readonly #named: NamedRights;
  /** The patterns of the first rules in `publish`, encoded at the first publish. */
  #encoded: readonly string[] | null = null;

  /** @param rules about topics, and so are those of `unfit`. */
  constructor(rules: readonly ParsedRule[], unfit: readonly ParsedRule[], named: NamedRights) {
    this.#publish = rules.filter(({ isOfPublish }) => isOfPublish);
    this.#subscribe = rules.filter(({ isOfSubscribe }) => isOfSubscribe);
    this.#unfit = unfit;
    this.#named = named;
  }

  mayPublish(topic: string, qos: Qos, isRetained: boolean): boolean {
    return this.#ruleOfPublish(topic, qos, isRetained)?.isAllowing === true;
  }

  allowsAtOnce(topic: Uint8Array, from: number, to: number, qos: Qos, isRetained: boolean): boolean {
    this.#encoded ??= this.#publish.slice(0, RULES_AT_ONCE_MAX).map(encodePatternOf);
    const retainBit = isRetained ? 0b10 : 0b01;
    for (let at = 0; at < this.#encoded.length; at += 1) {
      const { qosBits, retainBits, pattern, isAllowing } = this.#publish[at];
      if (((qosBits >> qos) & 1) === 0 || (retainBits & retainBit) === 0) continue;
      if (matchesBytes(this.#encoded[at], pattern.isOpen, topic, from, to)) return isAllowing;
    }
    return false;
  }

  coversStream(action: TopicAction, filters: readonly string[]): boolean {
    return filters.every((filter) => (action === 'publish' ? this.#mayPublishAll(filter) : this.maySubscribe(filter, 1) === 'yes'));
  }

  /** Retained or not. */
  #mayPublishAll(filter: string): boolean {
    const pattern = parsePattern(filter);
    const isAllowed = (retainBit: number): boolean =>
      answerTo(
        pattern,
        this.#publish.filter(({ qosBits, retainBits }) => (qosBits & 0b010) !== 0 && (retainBits & retainBit) !== 0),
      ) === 'yes';
    return isAllowed(0b01) && isAllowed(0b10);
  }

  maySubscribe(filter: string, qos: Qos): SubscribeAnswer {
    return answerTo(
      parsePattern(filter),
      this.#subscribe.filter(({ qosBits }) => ((qosBits >> qos) & 1) === 1),
    );
  }

  mayReceive(topic: string): boolean {
    return this.#ruleOfReceive(topic)?.isAllowing === true;
  }

  mayReplay(_streamId: number, topic: string): boolean {
    return this.mayReceive(topic);
  }

  rulingOn(action: NamedAction, name: string): Ruling {
    return this.#named.rulingOn(action, name);
  }

  decide(action: TopicAction, topic: string, qos: Qos, isRetained: boolean): Decision {
    if (action === 'subscribe')
      return { verdict: VERDICTS[this.maySubscribe(topic, qos)], rules: this.#decidingOn(topic, qos).map(({ name }) => name) };
    const rule = this.#ruleOfPublish(topic, qos, isRetained);
    return { verdict: rule?.isAllowing === true ? 'allow' : 'deny', rules: rule === undefined ? [] : [rule.name] };
  }

  explain(action: Action, topic: string, qos: Qos, isRetained: boolean): string {
    const what = `${action === 'receive' ? 'receiving' : action === 'publish' ? 'publishing to' : 'subscribing to'} ${topic}`;
    if (action === 'subscribe') return `${what}: ${this.#inWords(topic, qos)}`;
    const rule = action === 'publish' ? this.#ruleOfPublish(topic, qos, isRetained) : this.#ruleOfReceive(topic);
    if (rule !== undefined) return `${what}: ${sentenceOf(rule)}`;
    const left = this.#unfit.length === 0 ? '' : `; ${this.#unfit.length} cannot be applied to the client's name (${this.#unfit[0].name})`;
    return `${what}: denied, because no rule allows it${left}`;
  }

  #inWords(filter: string, qos: Qos): string {
    const answer = this.maySubscribe(filter, qos);
    const deciding = this.#decidingOn(filter, qos).map(sentenceOf);
    const words = { yes: 'allowed', no: 'denied', guarded: 'allowed in part: each topic is checked' } as const;
    return deciding.length === 0 ? `${words[answer]}, because no rule allows it` : `${words[answer]}: ${deciding.join('; ')}`;
  }

  /** Rules that decide about some of what the filter matches: the answer of each rule alone is other than that of none. */
  #decidingOn(filter: string, qos: Qos): readonly ParsedRule[] {
    const pattern = parsePattern(filter);
    const rules = this.#subscribe.filter(({ qosBits }) => ((qosBits >> qos) & 1) === 1);
    return rules.filter((rule) => answerTo(pattern, [{ ...rule, isAllowing: true }]) !== 'no');
  }

  #ruleOfPublish(topic: string, qos: Qos, isRetained: boolean): ParsedRule | undefined {
    const levels = topic.split('/');
    const retainBit = isRetained ? 0b10 : 0b01;
    for (const rule of this.#publish)
      if (((rule.qosBits >> qos) & 1) === 1 && (rule.retainBits & retainBit) !== 0 && matchesTopic(rule.pattern, levels)) return rule;
    return undefined;
  }

  /** The rule that decides at the QoS at which most is allowed. */
  #ruleOfReceive(topic: string): ParsedRule | undefined {
    const levels = topic.split('/');
    let open = 0b111;
    let denying: ParsedRule | undefined;
    for (const rule of this.#subscribe) {
      if ((rule.qosBits & open) === 0 || !matchesTopic(rule.pattern, levels)) continue;
      if (rule.isAllowing) return rule;
      denying ??= rule;
      open &= ~rule.qosBits; // At the others a later rule may allow it.
      if (open === 0) return denying;
    }
    return denying;
  }
}

function encodePatternOf({ pattern }: ParsedRule): string {
  return encodeLevels(pattern);
}

function sentenceOf({ name, isAllowing, filter }: ParsedRule): string {
  return `rule "${name}" ${isAllowing ? 'allows' : 'forbids'} ${filter}`;
}
