import AccessPolicy
import AccessReview
import EventModel
import SansIO

/// Describes the access that a resource of a template gives on an edge, and what its policy denies.
struct EdgeAccess {
    let resource: DesiredResource

    var title: String { "\(resource.kind.rawValue) \(resource.path) of account \(resource.account)" }

    var entries: [AccessEntry] {
        let fields: JSONObject = resource.fields
        switch resource.kind {
        case .bus: return entries(ofPolicy: fields["Policy"]?.string)
        case .queue: return entries(ofPolicy: fields["Attributes"]?.object?["Policy"]?.string)
        case .rule: return routes
        case .destination:
            let item: String = "the events of \(title)\(Self.phrase("on the topic", fields["Topic"]))"
            return [AccessEntry(.share, holder: "the broker\(Self.phrase("at", fields["Url"]))", item: item)]
        case .source:
            let proof: String = Self.phrase("with", fields["Secret"]) + Self.phrase("at", fields["Url"])
            let item: String = "access to \(title)\(Self.phrase("for the bus", fields["EventBusName"]))"
            return [AccessEntry(.credential, holder: "a sender\(proof)", item: item)]
        }
    }

    /// The targets and dead-letter queues by which events leave the account.
    private var routes: [AccessEntry] {
        guard resource.fields["State"] != "DISABLED" else { return [] }
        let choice: String = Self.phrase("that match", resource.fields["EventPattern"])
        return (resource.fields["Targets"]?.array ?? []).compactMap(\.object).flatMap { target -> [AccessEntry] in
            let input: JSONValue? = target["Input"] ?? target["InputPath"] ?? target["InputTransformer"]
            let item: String = "the events of \(title)\(choice)\(Self.phrase("as", input))"
            let arns: [JSONValue?] = [target["Arn"], target["DeadLetterConfig"]?.object?["Arn"]]
            return arns.compactMap { $0?.string }.filter(isOutside).map { AccessEntry(.share, holder: $0, item: item) }
        }
    }

    private func isOutside(_ text: String) -> Bool {
        guard let arn = ARN(text), arn.account == resource.account.description else { return true }
        return ["api-destination/", "mqtt-destination/"].contains(where: arn.resource.hasBytePrefix)
    }

    /// One for each principal and action, so that shorter lists give nothing new.
    private func entries(ofPolicy text: String?) -> [AccessEntry] {
        (text.flatMap { PolicyTree(stored: $0) }?.statements ?? []).compactMap(\.object).flatMap { statement in
            let condition: String = Self.phrase("if", statement["Condition"])
            let scope: String =
                Self.phrase("for", statement["Resource"] == "*" ? nil : statement["Resource"])
                + Self.phrase("except for", statement["NotResource"])
            return Self.names(of: "Principal", in: statement).flatMap { principal in
                Self.names(of: "Action", in: statement).map { action -> AccessEntry in
                    guard statement["Effect"] == "Allow" else {
                        return AccessEntry(
                            .limit,
                            holder: title,
                            item: "the Deny of \(action) to \(principal)\(scope)\(condition)"
                        )
                    }
                    return AccessEntry(
                        .grant,
                        holder: "principal \(principal)",
                        item: "\(action) on \(title)\(scope)\(condition)"
                    )
                }
            }
        }
    }

    /// The values of an element of a statement. A negated element is one value.
    private static func names(of element: String, in statement: JSONObject) -> [String] {
        guard let value = statement[element] else { return ["*" + phrase("except", statement["Not" + element])] }
        let lists: [JSONValue] = value.object?.members.map(\.value) ?? [value]
        return lists.flatMap { $0.array ?? [$0] }.map { $0.string ?? $0.text }
    }

    /// Empty without a value, and otherwise words that continue a sentence.
    private static func phrase(_ words: String, _ value: JSONValue?) -> String {
        value.map { " \(words) \($0.string ?? $0.withSortedKeys.text)" } ?? ""
    }
}
