import AccessPolicy
import Backups
import EventModel
import Logs
import Queues
import RuleCatalog
import ServiceKit
import StorePorts

/// A resource policy goes back with its resource, and keeps the Denies that it got later.
struct LaterResourceDenies: RestoreAmendment {
    private struct Table {
        let prefix: String
        let noun: String
        /// The fields that lead to the policy's text.
        let path: [String]
        /// Given the key and the latest row, the row without a policy of something that needed none at the earlier time.
        var blank: (String, JSONObject) -> JSONObject? = { _, _ in nil }
    }

    private let tables: [Table] = [
        Table(prefix: QueueKey.configurationPrefix, noun: "queue", path: ["attributes", "Policy"]),
        Table(prefix: CatalogDelta.busPrefix, noun: "bus", path: ["policy"]) { key, latest in
            guard key.hasSuffix("/" + BusAddress.defaultName) else { return nil }
            return JSONObject(latest.members.filter { $0.key == "created" || $0.key == "modified" })
        },
        Table(prefix: StoredTable(DeliveryPart.self).prefix, noun: "log destination", path: ["policy"]),
    ]

    var prefixes: [String] { tables.map(\.prefix) }

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var names: [String] = []
        for table in tables {
            for key in rows.changedKeys(under: table.prefix) where rows.exists(key, at: .latest) {
                guard rows.exists(key, at: .earlier) || table.blank(key, [:]) != nil,
                    let latest = try rows.object(key, at: .latest),
                    let row = (try rows.object(key, at: .earlier)) ?? table.blank(key, latest)
                else { continue }
                let text: String? = Self.text(at: table.path, in: row)
                let missing: DenySet = DenySet(in: Self.text(at: table.path, in: latest), attachment: .resource)
                    .subtracting(DenySet(in: text, attachment: .resource))
                guard !missing.isEmpty else { continue }
                let amended: JSONObject = Self.setting(table.path[...], to: missing.added(to: text), in: row)
                try rows.write(JSONValue.object(amended).bytes, at: key)
                names.append("\(table.noun) \(key.dropFirst(table.prefix.count))")
            }
        }
        return Self.note("Policies that keep their later Denies, as statements \(DenySet.name)N", names)
    }

    private static func text(at path: [String], in row: JSONObject) -> String? {
        let value: JSONValue? = path.reduce(JSONValue.object(row)) { $0?.object?[$1] }
        return value?.string.flatMap { $0.isEmpty ? nil : $0 }
    }

    private static func setting(_ path: ArraySlice<String>, to text: String, in object: JSONObject) -> JSONObject {
        guard let field = path.first else { preconditionFailure("a policy is in a field") }
        var result: JSONObject = object
        result[field] =
            path.count == 1
            ? .string(text) : .object(setting(path.dropFirst(), to: text, in: object[field]?.object ?? [:]))
        return result
    }
}
