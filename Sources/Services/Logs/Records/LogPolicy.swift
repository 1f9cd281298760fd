import AccessPolicy
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// A resource policy. It applies to all log groups of its account and region (spec: logs §4).
package struct LogPolicy: ResourceRecord {
    package static let kind: ResourceKey.Kind = ResourceKey.Kind("log-policy")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "resource policies of log groups"
    package static let maximumPerRegion: Int = 10

    package var document: String?
    package let updated: Timestamp

    package init(document: String, updated: Timestamp) { (self.document, self.updated) = (document, updated) }

    package init?(_ object: JSONObject) {
        guard let document = object["document"]?.string, let updated = object.time("updated") else { return nil }
        self.init(document: document, updated: updated)
    }

    package var object: JSONObject { ["document": .string(document ?? ""), "updated": .integer(updated.milliseconds)] }

    /// One policy with the statements of all; nil for none.
    static func merged(_ documents: [String]) -> String? {
        guard documents.count > 1 else { return documents.first }
        var statements: [JSONValue] = []
        for document in documents {
            // A policy that cannot be read refuses everything.
            guard let policy = PolicyTree(stored: document) else { return document }
            statements += policy.statementsOf2012.map { statement in
                .object(JSONObject(statement.object?.members.filter { $0.key != "Sid" } ?? []))
            }
        }
        return JSONValue.object(["Version": "2012-10-17", "Statement": .array(statements)]).text
    }
}
