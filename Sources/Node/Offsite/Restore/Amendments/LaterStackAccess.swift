import Backups
import EventModel
import RuleCatalog
import ServiceKit
import StackRecords
import StorePorts

import enum StackFormat.RestoredRecord

/// The record of a stack describes each resource at the time from which the restore takes that resource.
struct LaterStackAccess: RestoreAmendment {
    private static let records: String = StoredTable(StackRecord.self).prefix
    private static let bodies: String = Catalog.bulkPrefix + records

    let prefixes: [String] = [records, bodies]

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var failed: [String] = []
        for bodyKey in rows.changedKeys(under: Self.bodies) where rows.exists(bodyKey, at: .latest) {
            let name: String = String(bodyKey.dropFirst(Self.bodies.count))
            let key: String = Self.records + name
            let time: RestoredRows.Time = rows.exists(key, at: .earlier) ? .earlier : .latest
            guard var row = try rows.object(key, at: time), let latest = try rows.bytes(bodyKey, at: .latest) else {
                continue
            }
            let earlier: String? = try rows.bytes(bodyKey, at: .earlier).map { String(decoding: $0, as: UTF8.self) }
            switch RestoredRecord(earlier: earlier, latest: String(decoding: latest, as: UTF8.self)) {
            case .unchanged:
                break
            case .impossible:
                failed.append(name)
            case .amended(let body, let summary):
                row["summary"] = .string(summary)
                row["bodyBytes"] = .integer(body.utf8.count)
                row["leaseEnd"] = 0
                assert(StackRecord(row) != nil, "the record of \(name) would not load")
                try rows.write(JSONValue.object(row).bytes, at: key)
                try rows.write(Array(body.utf8), at: bodyKey)
            }
        }
        return Self.note("Stacks whose records could not take the later changes of their IAM and keys", failed)
    }
}
