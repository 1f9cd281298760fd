import EventModel
import SansIO
import StackCalls
import StackResources

/// The API creates a bus without its policy, and a queue's separate policy follows the queue. In between, somebody whom that policy
/// denies can still add a rule or a statement, which would outlast the gap.
extension StackRun {
    /// For a resource that has just written a Deny: what others have done to its new queues and buses. Nil if there is nothing.
    func intrusion(before policy: Entry) throws(CallFailure) -> String? {
        let holders: [Entry] = record.sortedEntries.filter { (entry: Entry) -> Bool in
            entry.role == .new && entry.holderKey != nil && !entry.type.hasBytePrefix("AWS::IAM::")
                && (entry.key == policy.key || policy.isPolicy(of: entry))
        }
        for holder in holders where !consent.acceptsRisks {
            let found: [String]
            do throws(CallFailure) {
                found = try inspector.site.persisting { () throws(CallFailure) -> [String] in try additions(to: holder)
                }
            } catch {
                // The Deny itself may refuse these reads.
                guard error.kind == .denied else { throw error }
                report(
                    .note("\(holder.logicalID) cannot be checked for changes from before its Deny: \(describe(error))")
                )
                continue
            }
            guard !found.isEmpty else { continue }
            return
                "somebody has changed \(holder.logicalID) before its Deny was written: \(found.joined(separator: ", ")). "
                + "Undo that, or add --accept-risks"
        }
        return nil
    }

    private func additions(to holder: Entry) throws(CallFailure) -> [String] {
        let sighting: Sighting = try inspector.sight(holder)
        // Whoever can add a rule or a statement can also remove the mark.
        if case .foreign = sighting { return ["the stack's tag"] }
        guard let live = sighting.live else { return [] }
        let policies: [JSONObject] = record.entries.values.filter { $0.key == holder.key || $0.isPolicy(of: holder) }
            .flatMap(\.versions).map(\.properties)
        let own: [JSONValue] = policies.flatMap { JSONValue.object($0).statements }
        let ids: [JSONValue] = policies.compactMap { $0["StatementId"] }
        let present: [JSONValue] = (live.otherDocuments + [live.properties["Policy"] ?? .null]).flatMap(\.statements)
        let hasOther: Bool = present.contains { (statement: JSONValue) -> Bool in
            statement.denyStatements.isEmpty && !ids.contains(statement.object?["Sid"] ?? .null)
                && !own.contains { PropertyShape.document.matches(statement, $0) }
        }
        var found: [String] = hasOther ? ["an Allow in its policy"] : []
        found += try inspector.type(of: holder).drift(of: live, from: inspector.spec(holder, holder.latest.properties))
        guard holder.type == "AWS::Events::EventBus" else { return found }
        // An archive has a rule of its own.
        let names: [String] = record.entries.values.compactMap { (entry: Entry) -> String? in
            entry.type == Activity.archive
                ? entry.name.map { "Events-Archive-" + $0 } : entry.type == "AWS::Events::Rule" ? entry.name : nil
        }
        let rules: [String] = try inspector.site.ruleNames(on: live.identity.reference)
        return found + rules.filter { !names.contains($0) }.map { "the rule \($0)" }
    }
}
