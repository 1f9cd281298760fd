import Backups
import EventModel
import Logs
import Mappings
import Pipes
import Queues
import RetainedBuses
import RuleCatalog
import Scheduler
import ServiceKit
import StorePorts
import Subscribers

/// Policies test tags, so a resource that goes back in time keeps its latest ones. Both adding and removing one can take access away.
struct LaterTags: RestoreAmendment {
    struct Table {
        let prefix: String
        let noun: String
        var path: [String] = ["tags"]

        /// The tags of a row, in any of the forms in which they are stored.
        func tags(in row: JSONObject) -> [Tag] {
            let stored: JSONValue? = row[path: path]
            if let object = stored?.object {
                return object.members.map { Tag(key: $0.key, value: $0.value.string ?? "") }
            }
            return (stored?.array ?? []).map { tag in
                let pair: [JSONValue] = tag.object?.values(at: [["key"], ["value"]]).array ?? tag.array ?? []
                return Tag(key: pair.first?.string ?? "", value: pair.last?.string ?? "")
            }
        }
    }

    static let tables: [Table] = [
        Table(prefix: CatalogDelta.busPrefix, noun: "bus"),
        Table(prefix: CatalogDelta.rulePrefix, noun: "rule"),
        Table(prefix: QueueKey.configurationPrefix, noun: "queue"),
        Table(prefix: "function/", noun: "function", path: ["deployment", "tags"]),
        Table(prefix: StoredSchedule.groupPrefix, noun: "schedule group"),
        Table(prefix: StoredTable(Pipe.self).prefix, noun: "pipe"),
        Table(prefix: StoredTable(Mapping.self).prefix, noun: "mapping"),
        Table(prefix: StoredTable(SubscriberRecord.self).prefix, noun: "subscriber"),
        Table(prefix: StoredTable(RetainedBusRecord.self).prefix, noun: "retained bus"),
        Table(prefix: StoredTable(LogGroup.self).prefix, noun: "log group"),
        Table(prefix: StoredTable(DeliveryPart.self).prefix, noun: "log delivery"),
    ]

    let prefixes: [String] = tables.map(\.prefix)

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var names: [String] = []
        for table in Self.tables {
            for key in rows.changedKeys(under: table.prefix) where rows.exists(key, at: .latest) {
                guard let address = RowAddress(key), try amend(key, of: table, in: &rows) else { continue }
                names.append(address.title(table.noun))
            }
        }
        return Self.note("Resources that keep their later tags", names)
    }

    /// Returns whether the tags have changed.
    private func amend(_ key: String, of table: Table, in rows: inout RestoredRows) throws(StoreError) -> Bool {
        let isDefaultBus: Bool =
            table.prefix == CatalogDelta.busPrefix && RowAddress(key)?.name == BusAddress.defaultName
        guard rows.exists(key, at: .earlier) || isDefaultBus, let later = try rows.object(key, at: .latest),
            let former = try rows.object(key, at: .restored) ?? (isDefaultBus ? later.blankBus : nil)
        else { return false }
        var row: JSONObject = former
        // A function has tags only with its code.
        let holder: [String] = table.path.dropLast()
        guard row[path: holder] != nil, later[path: holder] != nil else { return false }
        row[path: table.path] = later[path: table.path]
        let isRule: Bool = table.prefix == CatalogDelta.rulePrefix
        if isRule {
            // The targets and their waiting deliveries have the order of the earlier time.
            let isOrder: (JSONValue) -> Bool = { $0.object?["key"]?.string == Rule.orderTag }
            let order: [JSONValue] = (former["tags"]?.array ?? []).filter(isOrder)
            let tags: [JSONValue] = (later["tags"]?.array ?? []).filter { !isOrder($0) } + order
            row["tags"] = tags.isEmpty ? nil : .array(tags)
        }
        let old: [Tag] = table.tags(in: former)
        let new: [Tag] = table.tags(in: row)
        guard old.count != new.count || !old.allSatisfy(new.contains) else { return false }
        try rows.write(JSONValue.object(row).bytes, at: key)
        return true
    }
}

extension JSONObject {
    /// Given the row of a default bus, the one that it would have had before its first change.
    var blankBus: JSONObject { JSONObject(members.filter { $0.key == "created" || $0.key == "modified" }) }
}
