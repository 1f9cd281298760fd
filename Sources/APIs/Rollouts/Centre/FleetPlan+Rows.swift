import EventModel
import StorePorts

/// The plan in the store's configuration: a row for each template, revision and edge, and one for the stamp.
extension FleetPlan {
    package static let prefix: String = "rollout/"

    init(_ entries: [ConfigurationEntry]) throws(FleetRefusal) {
        self.init()
        for entry in entries {
            let (kind, name) = Self.parts(of: entry.key)
            guard let row = try? JSONValue(parsing: entry.value).object, take(row, kind: kind, name: name) else {
                throw FleetRefusal("the stored entry \(entry.key) is malformed")
            }
        }
        try select()
    }

    /// The keys of the rows that differ from those of another plan.
    func keys(changedSince old: FleetPlan) -> Set<String> {
        var keys = stamp == old.stamp ? [] : ["stamp"]
        keys += Set(revisions.keys).symmetricDifference(old.revisions.keys).map { "revision/\($0)" }
        keys += Set(rollouts.keys).union(old.rollouts.keys).filter { rollouts[$0] != old.rollouts[$0] }.map {
            "template/\($0)"
        }
        // Dictionaries that share their storage compare at once.
        if edges != old.edges {
            for (name, edge) in edges where edge != old.edges[name] { keys.append("edge/\(name)") }
            for name in old.edges.keys where edges.index(forKey: name) == nil { keys.append("edge/\(name)") }
        }
        return Set(keys.map { Self.prefix + $0 })
    }

    func change(of key: String) -> ConfigurationChange {
        let (kind, name) = Self.parts(of: key)
        let row: JSONObject? =
            switch kind {
            case "template": rollouts[name]?.row
            case "edge": edges[name]?.row
            case "revision":
                Int64(name).flatMap { revisions[$0] }.map {
                    ["template": .string($0.template.json.text), "selector": JSONValue($0.selector)]
                }
            default: ["stamp": .integer(stamp)]
            }
        return ConfigurationChange(key: key, value: row.map { JSONValue.object($0).bytes })
    }

    private static func parts(of key: String) -> (kind: Substring, name: String) {
        let rest = key.dropFirst(prefix.count)
        return (rest.prefix { $0 != "/" }, String(rest.drop { $0 != "/" }.dropFirst()))
    }

    private mutating func take(_ row: JSONObject, kind: Substring, name: String) -> Bool {
        switch kind {
        case "template":
            guard let revision = row.number("revision"), let canaries = row["canaries"]?.integer else { return false }
            rollouts[name] = Rollout(
                revision: revision,
                former: row.number("former"),
                canaries: canaries,
                quota: row["quota"]?.integer ?? 0,
                isComplete: row["complete"]?.bool == true,
                error: row["error"]?.string,
                excused: Set(row.texts("excused")),
                unaffected: Set(row.texts("unaffected"))
            )
        case "revision":
            guard let number = Int64(name), let text = row["template"]?.string,
                let template = try? FleetTemplate(json: JSONValue(parsing: text))
            else { return false }
            revisions[number] = Revision(template, selector: row.pairs("selector"))
        case "edge": edges[name] = Edge(row, name: name)
        case "stamp": stamp = row.number("stamp") ?? 0
        default: break
        }
        return true
    }
}

extension FleetPlan.Rollout {
    fileprivate var row: JSONObject {
        var row: JSONObject = [
            "revision": .integer(revision), "canaries": .integer(canaries), "quota": .integer(quota),
            "complete": .bool(isComplete), "excused": JSONValue(excused.sorted()),
            "unaffected": JSONValue(unaffected.sorted()),
        ]
        (row["former"], row["error"]) = (former.map { .integer($0) }, error.map(JSONValue.string))
        return row
    }
}

extension FleetPlan.Edge {
    fileprivate var row: JSONObject {
        var row: JSONObject = [
            "labels": JSONValue(labels), "variables": JSONValue(variables),
            "serials": .array(serials.map { .integer($0) }),
        ]
        if edited > 0 { row["edited"] = .integer(edited) }
        row["assignment"] = assignment.map {
            .object([
                "revision": .integer($0.revision), "serial": .integer($0.serial), "time": .integer($0.time),
                "digest": .string($0.digest), "problem": $0.problem.map(JSONValue.string) ?? .null,
                "accounts": JSONValue($0.facts.accounts.map(\.description)), "labels": JSONValue($0.facts.labels),
                "variables": JSONValue($0.facts.variables),
            ])
        }
        row["status"] = status.map {
            .object([
                "serial": .integer($0.serial), "digest": .string($0.digest), "outcome": .string($0.outcome.rawValue),
                "error": $0.error.map(JSONValue.string) ?? .null, "line": $0.line.map { .integer($0) } ?? .null,
                "kept": JSONValue($0.kept), "unknownAccounts": $0.unknownAccounts.map { JSONValue($0) } ?? .null,
            ])
        }
        return row
    }

    fileprivate init(_ row: JSONObject, name: String) {
        self.init(labels: row.pairs("labels"), variables: row.pairs("variables"))
        edited = row.number("edited") ?? 0
        serials = row["serials"]?.array?.compactMap { Int64($0.text) } ?? []
        if let part = row["assignment"]?.object, let revision = part.number("revision") {
            assignment = FleetPlan.Assignment(
                revision: revision,
                serial: part.number("serial") ?? 0,
                facts: EdgeFacts(
                    name: name,
                    accounts: part.texts("accounts").compactMap { AccountID($0) },
                    labels: part.pairs("labels"),
                    variables: part.pairs("variables")
                ),
                time: part.number("time") ?? 0,
                digest: part["digest"]?.string ?? "",
                problem: part["problem"]?.string
            )
        }
        if let part = row["status"]?.object, let outcome = part["outcome"]?.string {
            status = FleetStatus(
                serial: part.number("serial") ?? 0,
                digest: part["digest"]?.string ?? "",
                outcome: FleetStatus.Outcome(rawValue: outcome) ?? .failed,
                line: part["line"]?.integer
            )
            // The initializer would shorten them again.
            status?.error = part["error"]?.string
            status?.kept = part.texts("kept")
            status?.unknownAccounts = part["unknownAccounts"]?.array?.compactMap(\.string)
        }
    }
}

extension JSONValue {
    fileprivate init(_ texts: [String]) { self = .array(texts.map(JSONValue.string)) }

    fileprivate init(_ pairs: [String: String]) {
        self = .object(
            JSONObject(pairs.sorted { $0.key < $1.key }.map { .init(key: $0.key, value: .string($0.value)) })
        )
    }
}

extension JSONObject {
    fileprivate func number(_ key: String) -> Int64? { self[key]?.integer.map(Int64.init) }
    fileprivate func texts(_ key: String) -> [String] { self[key]?.array?.compactMap(\.string) ?? [] }

    fileprivate func pairs(_ key: String) -> [String: String] {
        (self[key]?.object?.members ?? []).reduce(into: [:]) { $0[$1.key] = $1.value.string }
    }
}
