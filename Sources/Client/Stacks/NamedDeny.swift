import EventModel
import SansIO
import StackCalls
import StackResources

/// A Deny that is in force, with the resource of the stack in which the command has found it. It is the evidence for a refusal.
struct NamedDeny {
    let statement: JSONValue
    let carrier: Entry
    /// Whether somebody has written it outside the stack.
    var isForeign: Bool = false
    /// The managed policy or the group outside the stack through which the carrier has it.
    var link: String?

    /// Such as "the Deny NoReads of Policy".
    var title: String {
        let sid: String = statement.object?["Sid"]?.string.map { " " + $0 } ?? ""
        if let link { return "the Deny\(sid) that \(carrier.logicalID) has through \(link)" }
        return "the Deny\(sid) \(isForeign ? "that somebody has added to" : "of") \(carrier.logicalID)"
    }

    /// Whether it covers the resource by its ARN or by a pattern, and would not cover one of the `successors`, which are ARNs.
    func names(_ entry: Entry, butNot successors: [String] = []) -> Bool {
        guard let arn = entry.arn, let fields = statement.object else { return false }
        // What a negated element names is exempt from the Deny.
        let tests: [JSONValue] = (fields["Condition"]?.object?.members ?? []).filter { !$0.key.contains("Not") }
            .map(\.value)
        let resources: [JSONValue] = mayApply(to: entry) ? [fields["Resource"] ?? .null] : []
        let patterns: [String] = (resources + [fields["Principal"] ?? .null] + tests).flatMap(\.strings).filter {
            $0.hasBytePrefix("arn:") || $0.hasBytePrefix("alias/")
        }
        let isTotal: Bool = coversService(of: arn)
        func covers(_ name: String) -> Bool { isTotal || patterns.contains { Self.matches(name, pattern: $0) } }
        return covers(arn) && (successors.isEmpty || !successors.allSatisfy(covers))
    }

    /// Whether a condition or a variable in it reads this tag of the resource. They ignore the case of a key.
    func tests(tag key: String, of entry: Entry) -> Bool {
        let text: String = statement.strings.map { $0.lowercased() + "}" }.joined()
        func reads(_ kind: String) -> Bool { text.contains("\(kind)/\(key.lowercased())}") }
        if entry.type.hasBytePrefix("AWS::IAM::"), reads("principaltag") { return true }
        guard reads("resourcetag"), mayApply(to: entry) else { return false }
        guard let arn = entry.arn, let resources = statement.object?["Resource"]?.strings, !resources.isEmpty else {
            return true
        }
        return resources.contains { $0.contains("${") || Self.matches(arn, pattern: $0) }
    }

    /// Whether it denies an identity an action of that service on all resources.
    private func coversService(of arn: String) -> Bool {
        guard carrier.type.hasBytePrefix("AWS::IAM::"), statement.object?["Resource"]?.strings.contains("*") == true,
            let service = arn.split(separator: ":").dropFirst(2).first
        else { return false }
        return (statement.object?["Action"]?.strings ?? []).contains {
            $0 == "*" || $0.lowercased().hasBytePrefix("\(service):")
        }
    }

    /// The policy of a queue protects only that queue.
    private func mayApply(to entry: Entry) -> Bool {
        !carrier.type.hasBytePrefix("AWS::SQS::") || carrier.key == entry.key || carrier.isPolicy(of: entry)
    }

    /// A pattern may end in `:*` for the versions of a function, or for the streams of a log group.
    private static func matches(_ name: String, pattern: String) -> Bool {
        let bytes: [UInt8] = Array(name.utf8) + [UInt8(ascii: ":")]
        // Whether the pattern so far matches the prefix of each length.
        var isMatched: [Bool] = [true] + bytes.map { _ in false }
        for symbol in pattern.utf8 {
            var next: [Bool] = [symbol == UInt8(ascii: "*") && isMatched[0]]
            for (index, byte) in bytes.enumerated() {
                let isSame: Bool = symbol == byte || symbol == UInt8(ascii: "?")
                next.append(
                    symbol == UInt8(ascii: "*") ? next[index] || isMatched[index + 1] : isSame && isMatched[index]
                )
            }
            isMatched = next
        }
        return isMatched[bytes.count - 1] || (pattern.hasSuffix(":*") && isMatched[bytes.count])
    }
}

extension Entry {
    /// How a policy names it: by its ARN, or the alias of a key by its name. Nil until its creation is recorded.
    var arn: String? {
        guard let text = identity?.attributes["Arn"]?.string ?? identity?.reference,
            text.hasBytePrefix("arn:") || type == "AWS::KMS::Alias"
        else { return nil }
        return text.hasSuffix(":*") ? String(text.dropLast(2)) : text
    }

    var recordedDenies: [NamedDeny] {
        guard Activity.hasStatements(type) else { return [] }
        return versions.flatMap { JSONValue.object($0.properties).denyStatements }.map {
            NamedDeny(statement: $0, carrier: self)
        }
    }
}

extension Survey {
    /// Those of the last commit, and those of others in the resources that the plan has read.
    func denies(of entries: [Entry]) -> [NamedDeny] {
        let recorded: [NamedDeny] = entries.flatMap(\.recordedDenies)
        let own: [JSONValue] = recorded.map(\.statement.withoutSid)
        var found: [NamedDeny] = recorded.filter {
            JSONValue.object($0.carrier.settled?.properties ?? [:]).denyStatements.contains($0.statement)
        }
        // A policy of a queue or a bus shows all statements of its holder, which comes first.
        let isMerged: (Entry) -> Bool = { Activity.mergesStatements($0.type) }
        for entry in entries.filter({ !isMerged($0) }) + entries.filter(isMerged) {
            guard let live = seen(entry) else { continue }
            let present: [JSONValue] = ([.object(live.properties)] + live.otherDocuments).flatMap(\.denyStatements)
            for statement in present where !statement.isPendingDeny {
                guard !own.contains(where: { PropertyShape.document.matches(statement.withoutSid, $0) }),
                    !isMerged(entry) || !found.contains(where: { $0.statement == statement })
                else { continue }
                found.append(NamedDeny(statement: statement, carrier: entry, isForeign: true))
            }
        }
        return found
    }

    /// Those that the identities among the entries have through managed policies and groups outside the stack.
    func attachedDenies(of entries: [Entry]) throws(StackError) -> [NamedDeny] {
        let site: ResourceSite = inspector.site
        let own: [String] = entries.compactMap {
            $0.type == Activity.managedPolicy ? $0.arn : $0.type == "AWS::IAM::Group" ? $0.name : nil
        }
        var found: [NamedDeny] = []
        for entry in entries where entry.type.hasBytePrefix("AWS::IAM::") && entry.holderKey != nil {
            guard let live = seen(entry) else { continue }
            let attached: [AttachedDeny] = try read(entry) { () throws(CallFailure) -> [AttachedDeny] in
                try site.attachedDenies(of: live, except: own)
            }
            for deny in attached {
                let isListed: Bool = entry.versions.contains { $0.properties.lists(link: deny.link) }
                found.append(
                    NamedDeny(statement: deny.statement, carrier: entry, isForeign: !isListed, link: deny.link)
                )
            }
        }
        return found
    }
}

extension JSONObject {
    /// For the properties of an identity: whether they have this managed policy or group.
    func lists(link: String) -> Bool {
        AccessChange.links.flatMap { self[$0]?.array ?? [] }.contains { $0.string?.lowercased() == link.lowercased() }
    }
}

extension JSONValue {
    var withoutSid: JSONValue { object.map { .object(JSONObject($0.members.filter { $0.key != "Sid" })) } ?? self }

    /// All keys and texts within this value.
    fileprivate var strings: [String] {
        if let object { return object.members.flatMap { [$0.key] + $0.value.strings } }
        return string.map { [$0] } ?? (array ?? []).flatMap(\.strings)
    }
}
