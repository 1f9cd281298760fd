import Backups
import EventModel
import RuleCatalog
import StorePorts

/// A rule keeps a target outside its account only if the latest state has it too, and then gives it no more than that state does.
///
/// A single target cannot be switched off, and a disabled rule drops events. So these take their latest definitions instead.
struct LaterTargets: RestoreAmendment {
    /// The names of the targets and rules, for the operator.
    private struct Findings {
        var removed: [String] = []
        var changed: [String] = []
    }

    /// What decides which events the targets of a rule get, besides its state.
    private static let ruleFields: [String] = ["pattern", "schedule", "scheduleAsGiven", "roleArn"]
    /// A target keeps its `key` and its `orderBy`, under which its waiting deliveries are filed.
    private static let targetFields: [String] = ["definition", "subscription", "author", "givesWay"]
    private static let deadLetters: [String] = ["definition", "DeadLetterConfig"]

    let prefixes: [String] = [CatalogDelta.rulePrefix, CatalogDelta.revisionPrefix]

    /// The recipient of a stored target, and its dead-letter queue if it has one.
    static func recipients(of target: JSONObject, in account: AccountID) -> [Recipient] {
        Recipient.all(in: target.values(at: [["arn"], deadLetters]), of: account)
    }

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var findings: Findings = .init()
        for key in rows.laterChangedKeys(under: CatalogDelta.rulePrefix) {
            try amend(key, in: &rows, noting: &findings)
        }
        return Self.note("Targets outside their accounts that stay removed", findings.removed)
            + Self.note(
                "Rules that keep their later changes, because they lead out of their accounts",
                findings.changed
            )
    }

    private func amend(_ key: String, in rows: inout RestoredRows, noting findings: inout Findings) throws(StoreError) {
        guard let address = RowAddress(key), let former = try rows.object(key, at: .restored) else { return }
        // A rule of that name that another account has created is another rule.
        let later: JSONObject? = try rows.object(key, at: .latest).flatMap {
            $0["createdBy"] == former["createdBy"] ? $0 : nil
        }
        let laterTargets: [JSONObject] = later?["targets"]?.array?.compactMap(\.object) ?? []
        var targets: [JSONValue] = []
        var leavesAccount: Bool = false
        var isChanged: Bool = false
        for case .object(let earlier) in former["targets"]?.array ?? [] {
            var target: JSONObject = earlier
            let outside: [ARN] = Self.recipients(of: target, in: address.account).filter(\.isOutside).map(\.arn)
            let isOutside: Bool = Recipient(target["arn"], of: address.account)?.isOutside == true
            let same: JSONObject? = laterTargets.first {
                $0["id"] == earlier["id"] && $0["arn"] == earlier["arn"]
                    && (isOutside || $0[path: Self.deadLetters] == earlier[path: Self.deadLetters])
            }
            if !outside.isEmpty, let same {
                target.take(Self.targetFields, from: same)
                leavesAccount = true
                isChanged = isChanged || target != earlier
            } else if !outside.isEmpty {
                findings.removed += outside.map { "\($0) of \(address.title("rule"))" }
                if isOutside { continue }
                target[path: Self.deadLetters] = nil
            }
            if target != earlier { try writeRevision(of: target, in: &rows) }
            targets.append(.object(target))
        }
        var rule: JSONObject = former
        if leavesAccount, let later {
            rule.take(Self.ruleFields, from: later)
            if rule["state"]?.string != Rule.State.disabled.rawValue { rule.take(["state"], from: later) }
        }
        if isChanged || rule != former { findings.changed.append(address.title("rule")) }
        if former["targets"]?.array ?? [] != targets { rule["targets"] = .array(targets) }
        guard rule != former else { return }
        try rows.write(JSONValue.object(rule).bytes, at: key)
    }

    /// Deliveries use this copy of the target, also those that wait. A node recreates a missing one.
    private func writeRevision(of target: JSONObject, in rows: inout RestoredRows) throws(StoreError) {
        let key: String = CatalogDelta.revisionPrefix + (target["key"]?.text ?? "")
        guard var revision = try rows.object(key, at: .restored) else { return }
        revision["target"] = .object(target)
        try rows.write(JSONValue.object(revision).bytes, at: key)
    }
}

extension JSONObject {
    /// Setting a field moves it to the end, which would count as a change. So equal ones are left alone.
    fileprivate mutating func take(_ fields: [String], from other: JSONObject) {
        for field in fields where self[field] != other[field] { self[field] = other[field] }
    }
}
