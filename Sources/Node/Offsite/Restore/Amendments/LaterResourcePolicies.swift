import AccessPolicy
import Backups
import EventModel
import Logs
import Queues
import RetainedBuses
import RuleCatalog
import ServiceKit
import StorePorts

/// A resource policy goes back with its resource. It keeps only the Allows of both times, and gets the Denies of both.
struct LaterResourcePolicies: RestoreAmendment {
    struct Table {
        let prefix: String
        let noun: String
        /// The fields that lead to the policy's text, in this row or another one.
        let paths: (JSONObject) -> [[String]]
        /// The service of a resource that admits the rules of its account while it has no policy.
        var openService: String?
        /// Given the key and the latest row, the row without a policy of something that needed none at the earlier time.
        var blank: (String, JSONObject) -> JSONObject? = { _, _ in nil }
        /// The field that tells a resource from a later one of its name. Once such a resource is deleted, it keeps no Allow.
        var identity: String?
        /// The field that changes with the policy, and is absent without one.
        var revision: String?
    }

    /// The names of the resources, for the operator.
    private struct Findings {
        var narrowed: [String] = []
        var denying: [String] = []
        var deleted: [String] = []
    }

    let tables: [Table] = [
        Table(
            prefix: QueueKey.configurationPrefix,
            noun: "queue",
            paths: { _ in [["attributes", "Policy"]] },
            openService: "sqs"
        ),
        Table(
            prefix: "function/",
            noun: "function",
            paths: { row in (row["policies"]?.object?.members ?? []).map { ["policies", $0.key] } },
            openService: "lambda"
        ),
        Table(
            prefix: CatalogDelta.busPrefix,
            noun: "bus",
            paths: { _ in [["policy"]] },
            blank: { key, latest in
                key.hasSuffix("/" + BusAddress.defaultName) ? latest.blankBus : nil
            }
        ),
        Table(prefix: StoredTable(DeliveryPart.self).prefix, noun: "log destination", paths: { _ in [["policy"]] }),
        Table(
            prefix: StoredTable(RetainedBusRecord.self).prefix,
            noun: "retained bus",
            paths: { _ in [["policy"]] },
            identity: "arn",
            revision: "policyRevision"
        ),
    ]

    /// What the absence of a policy allows at most.
    private static let open: String =
        #"{"Statement":{"Effect":"Allow","Principal":{"Service":"*"},"Action":"*","Resource":"*"}}"#

    var prefixes: [String] { tables.map(\.prefix) }

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var findings: Findings = Findings()
        for table in tables {
            for key in rows.changedKeys(under: table.prefix) {
                try amend(key, of: table, in: &rows, noting: &findings)
            }
        }
        return Self.note("Policies that stay without the Allows that were withdrawn later", findings.narrowed)
            + Self.note("Policies that keep their later Denies, as statements \(DenySet.name)N", findings.denying)
            + Self.note(
                "Resources that were deleted later, and have their policies of that time for their own accounts",
                findings.deleted
            )
    }

    private func amend(_ key: String, of table: Table, in rows: inout RestoredRows, noting findings: inout Findings)
        throws(StoreError)
    {
        let name: String = "\(table.noun) \(key.dropFirst(table.prefix.count))"
        guard rows.exists(key, at: .latest) || table.identity != nil && !rows.hasLeft(ownerOf: key) else {
            return try amendDeleted(key, of: table, in: &rows, noting: &findings)
        }
        guard rows.exists(key, at: .earlier) || table.blank(key, [:]) != nil,
            let latest = try rows.exists(key, at: .latest) ? rows.object(key, at: .latest) : JSONObject([]),
            var row = (try rows.object(key, at: .earlier)) ?? table.blank(key, latest)
        else { return }
        var (isNarrowed, isDenying) = (false, false)
        let isSame: Bool = table.identity.map { row[$0]?.string == latest[$0]?.string } ?? true
        let own: [[String]] = table.paths(row)
        for path in own + table.paths(latest).filter({ !own.contains($0) }) {
            let later: String? = Self.text(at: path, in: latest)
            var text: String? = Self.text(at: path, in: row)
            let missing: DenySet = DenySet(in: later, attachment: .resource)
                .subtracting(DenySet(in: text, attachment: .resource))
            let effective: String? = text ?? (table.openService != nil && later != nil ? Self.open : nil)
            let allowed: AllowSet = AllowSet(in: isSame ? later.map { [$0] } ?? [] : [])
            let narrowed: [JSONValue]? = effective.flatMap(allowed.narrowing)
            guard narrowed != nil || !missing.isEmpty else { continue }
            if let narrowed { text = narrowed.isEmpty ? nil : DenySet.policy(text, with: narrowed) }
            if !missing.isEmpty { text = missing.added(to: text) }
            if text == nil, later != nil, let service = table.openService { text = Self.closed(service) }
            row[path: path] = text.map(JSONValue.string)
            if let field = table.revision {
                // The text may be that of neither time, so a revision that a client has read must not match.
                let last: String = latest[field]?.string ?? row[field]?.string ?? ""
                row[field] = text == nil ? nil : JSONValue.string(last + "-r")
            }
            isNarrowed = isNarrowed || narrowed != nil
            isDenying = isDenying || !missing.isEmpty
        }
        if isNarrowed { findings.narrowed.append(name) }
        if isDenying { findings.denying.append(name) }
        if isNarrowed || isDenying { try rows.write(JSONValue.object(row).bytes, at: key) }
    }

    /// The last policy of a deleted resource is unknown, so it admits no other account.
    private func amendDeleted(
        _ key: String,
        of table: Table,
        in rows: inout RestoredRows,
        noting findings: inout Findings
    )
        throws(StoreError)
    {
        guard !rows.hasLeft(ownerOf: key), let address = RowAddress(key),
            let former = try rows.object(key, at: .earlier)
        else { return }
        var row: JSONObject = former
        for path in table.paths(row) {
            guard let text = Self.text(at: path, in: row),
                let kept = Outsiders.removing(from: text, besides: address.account)
            else { continue }
            let rest: String? = kept.isEmpty ? table.openService.map(Self.closed) : DenySet.policy(text, with: kept)
            row[path: path] = rest.map(JSONValue.string)
        }
        if table.paths(former).contains(where: { Self.text(at: $0, in: former) != nil }) {
            findings.deleted.append(address.title(table.noun))
        }
        guard row != former else { return }
        findings.narrowed.append(address.title(table.noun))
        try rows.write(JSONValue.object(row).bytes, at: key)
    }

    /// A policy that allows nothing and denies no real action. Without one, the rules of the account would be admitted.
    private static func closed(_ service: String) -> String {
        let statement: JSONObject = [
            "Sid": .string(DenySet.name + "0"), "Effect": "Deny", "Principal": "*",
            "Action": .string("\(service):None"), "Resource": "*",
        ]
        return DenySet.policy(nil, with: [.object(statement)])
    }

    private static func text(at path: [String], in row: JSONObject) -> String? {
        row[path: path]?.string.flatMap { $0.isEmpty ? nil : $0 }
    }
}
