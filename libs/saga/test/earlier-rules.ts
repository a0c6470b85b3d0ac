/** Makes sagas like the stored ones that follow the rules 1, which a new saga can no longer choose. */

/** Takes the offer of the rules 2 out of a saga's first call, so that its response records the input and no rules. */
export function withoutOfferOfRules(body: string): string {
  return body.includes('"input":') ? body : body.replace(/,"maxRules":\d+/, '');
}

/** Wraps `answerNext`, so that the sagas which it starts follow the rules 1. */
export function underRules1<Code, Call, Answer>(answer: (code: Code, body: string, call: Call) => Answer): typeof answer {
  return (code, body, call) => answer(code, withoutOfferOfRules(body), call);
}
