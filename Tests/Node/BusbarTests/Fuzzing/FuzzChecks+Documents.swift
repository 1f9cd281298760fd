import AccessPolicy
import EventModel
import EventPattern
import SansIO

@testable import AWSWire

extension FuzzChecks {
    /// The input is a pattern, a newline, and an event. The plain evaluator and the compiled matcher must agree.
    static func pattern(_ input: [UInt8]) throws {
        let (line, event) = splitLine(input)
        let value = try? JSONValue(parsing: event)
        guard let pattern = try? Pattern.parse(line) else { return }
        var matcher = RuleMatcher()
        matcher.add(7, pattern)
        guard value?.object != nil, let expected = try? pattern.matches(event) else { return }
        let found = SharedMatchScratch().matching(event, matcher)
        try require(found == (expected ? [7] : []), "the matcher finds \(found ?? []), the evaluator says \(expected)")
    }

    /// A value in CBOR must be the same after a round trip through JSON.
    static func cbor(_ input: [UInt8]) throws {
        guard let text = try? CBORReader.value(input, work: WorkBudget()).text else { return }
        try require(try JSONValue(parsing: Array(text.utf8)).text.utf8.elementsEqual(text.utf8), "JSON changes \(text)")
    }

    /// The input is a policy, a line with a resource, and lines `key=value`. An accepted policy must load again, and decide alike.
    static func policy(_ input: [UInt8]) throws {
        let (line, rest) = splitLine(input)
        let (resource, keys) = splitLine(rest)
        guard let account = AccountID("111122223333"), let user = Principal(arn: "arn:aws:iam::111122223333:user/u")
        else { throw Contradiction(text: "no principal") }
        var request = AuthorizationRequest(
            principal: user,
            action: PolicyAction("events:PutEvents"),
            resource: text(resource)
        )
        for pair in keys.split(separator: 0x0A) {
            let key = pair.prefix { $0 != UInt8(ascii: "=") }
            request.context.add(ConditionKey(text(key)), text(pair.dropFirst(key.count + 1)))
        }
        let vocabulary = PolicyVocabulary(
            actions: ["events:PutEvents": ["events:source"]],
            globalKeys: ["aws:SourceIp"],
            identityClaims: ["sub"]
        )
        for attachment in [PolicyDocument.Attachment.resource, .identity, .trust] {
            func policies(_ document: PolicyDocument) -> ApplicablePolicies {
                let compiled = CompiledPolicy(document)
                return ApplicablePolicies(
                    resource: attachment == .identity ? nil : compiled,
                    resourceAccount: account,
                    identity: .policies(attachment == .identity ? [compiled] : [])
                )
            }
            let stored = PolicyDocument(stored: text(line), attachment: attachment)
            let explanation = stored.map { PolicyEvaluator.explain(request, under: policies($0)) }
            try require(explanation?.lines.isEmpty != true, "an empty explanation")
            guard let new = try? PolicyDocument(parsing: text(line), attachment: attachment) else { continue }
            _ = new.advice(with: vocabulary)
            let decision = PolicyEvaluator.decide(request, under: policies(new))
            try require(decision == explanation?.decision, "the stored policy does not decide \(decision)")
        }
    }
}
