import EventModel
import SansIO
import StackResources

/// Turns the names of the source account into those of the account that deploys one template.
final class References {
    /// Where a resource has been written.
    struct Place {
        let logicalID: String
        let arn: String
        let template: Int
    }

    /// The resources of other services stay in the source account, so their ARNs do too.
    private static let movingServices: [String] = [
        "*", "events", "iam", "lambda", "logs", "pipes", "scheduler", "sqs", "sts",
    ]

    let site: ResourceSite
    /// The index of the template that is being written.
    var template: Int = 0
    /// Only the resources before the one that is being written.
    var places: [ResourceAddress: Place] = [:]
    /// The resources whose ARNs a later template imports.
    private(set) var imported: Set<ResourceAddress> = []

    init(site: ResourceSite) { self.site = site }

    static func exportName(of logicalID: String) -> String { "exported-\(logicalID)" }

    /// Nil unless the resource is in the present template.
    func logicalID(of address: ResourceAddress) -> String? {
        places[address].flatMap { $0.template == template ? $0.logicalID : nil }
    }

    /// The name of a bus or a group.
    func name(of address: ResourceAddress) -> TemplateText {
        TemplateText(logicalID(of: address).map { .variable($0) } ?? .literal(address.name))
    }

    func url(of queue: ResourceAddress) -> TemplateText {
        if let id = logicalID(of: queue) { return TemplateText(.variable(id)) }
        return TemplateText(
            .literal("https://sqs."),
            .variable("AWS::Region"),
            .literal("."),
            .variable("AWS::URLSuffix"),
            .literal("/"),
            .variable("AWS::AccountId"),
            .literal("/\(queue.name)")
        )
    }

    /// The ARN of a resource that has been written; nil for any other, and where its name gives the ARN.
    func arn(of address: ResourceAddress) -> TemplateText? {
        guard let place = places[address] else { return nil }
        if place.template == template {
            return TemplateText(.variable(place.logicalID + address.kind.arnSuffix))
        }
        guard address.kind.hasRandomARN else { return nil }
        imported.insert(address)
        return TemplateText(.function(.object(["Fn::ImportValue": .string(Self.exportName(of: place.logicalID))])))
    }

    /// An ARN, its beginning, or one with wildcards; nil for any other text. What belongs to others stays as it is.
    func generalized(_ text: String) -> TemplateText? {
        guard text.hasBytePrefix("arn:") else { return nil }
        let fields: [String] = text.parts(between: ":")
        guard fields.count >= 5, !fields[1...4].contains(where: { $0.hasBytePrefix("$") }) else { return nil }
        guard Self.movingServices.contains(fields[2]), [site.account, "*", "aws"].contains(fields[4]) else {
            return TemplateText(.literal(text))
        }
        let address: ResourceAddress? = ResourceAddress(arn: text, at: site)
        if let address, places[address]?.arn == text, let reference = arn(of: address) { return reference }
        var result: TemplateText = TemplateText(.literal("arn:"))
        result.append(fields[1] == site.partition ? .variable("AWS::Partition") : .literal(fields[1]))
        result.append(.literal(":\(fields[2]):"))
        result.append(fields[3] == site.region ? .variable("AWS::Region") : .literal(fields[3]))
        result.append(.literal(":"))
        result.append(fields[4] == site.account ? .variable("AWS::AccountId") : .literal(fields[4]))
        for (index, field) in fields.enumerated().dropFirst(5) {
            result.append(.literal(":"))
            result.append(piece(field, at: index, of: address))
        }
        return result
    }

    private func piece(_ field: String, at index: Int, of address: ResourceAddress?) -> TemplateText.Piece {
        guard let address else { return .literal(field) }
        if address.kind == .logGroup, index == 6, let id = logicalID(of: address) { return .variable(id) }
        let parts: [String] = field.parts(between: "/")
        // The new account will give the resource another id.
        guard address.kind.hasRandomARN, places[address] == nil, parts.count == 3 else { return .literal(field) }
        return .literal("\(parts[0])/\(parts[1])/*")
    }

    /// Whether a string that was not converted tests a part of the account's id or of the region, which no parameter can replace.
    func testsPartOfSource(_ text: String, keys: [String]) -> Bool {
        let fields: [String] = text.parts(between: ":")
        if fields.count > 3, fields[0] == "arn", !Self.movingServices.contains(fields[2]) { return false }
        let isOperand: Bool = keys.contains(where: ["equals-ignore-case", "prefix", "suffix", "wildcard"].contains)
        guard isOperand || text.utf8.contains(where: "*?".utf8.contains) else { return false }
        let subject: String = keys.first { $0 != "$or" && $0 != "body" } ?? ""
        if isOperand, ["account", "awsRegion", "region"].contains(subject) { return true }
        if Self.namesAccount(keys) || keys.last?.lowercased() == "aws:requestedregion" { return text != "*" }
        let numbers: [Substring] = text.split { !$0.isNumber }
        if numbers.contains(where: { $0.count >= 4 && site.account.containsBytes(of: String($0)) }) { return true }
        return text.containsBytes(of: site.region) && !numbers.contains { $0.count == site.account.count }
    }

    /// Whether the keys of a policy lead to the id of an account.
    private static func namesAccount(_ keys: [String]) -> Bool {
        let key: String = keys.last?.lowercased() ?? ""
        guard keys.contains("Condition") else { return key == "aws" }
        return ["account", "accountid", "owner"].contains(where: key.hasSuffix) && !key.containsBytes(of: "tag/")
    }

    /// A string of a policy. Nil if it names nothing of the source account.
    func inPolicy(_ text: String, keys: [String]) -> TemplateText? {
        let key: String = keys.last?.lowercased() ?? ""
        if text == site.account, Self.namesAccount(keys) { return TemplateText(.variable("AWS::AccountId")) }
        if text == site.region, key == "aws:requestedregion" { return TemplateText(.variable("AWS::Region")) }
        return key.containsBytes(of: "tag/") ? nil : generalized(text)
    }

    /// A string of an event pattern. The `detail` is the sender's own, and stays.
    func inPattern(_ text: String, keys: [String]) -> TemplateText? {
        switch keys.first(where: { $0 != "$or" }) {
        case "account": text == site.account ? TemplateText(.variable("AWS::AccountId")) : nil
        case "region": text == site.region ? TemplateText(.variable("AWS::Region")) : nil
        case "resources": generalized(text)
        default: nil
        }
    }

    /// A string of a pipe's filter. `hasEvents` says that the bodies of its messages are events.
    func inFilter(_ text: String, keys: [String], hasEvents: Bool) -> TemplateText? {
        let fields: [String] = keys.filter { $0 != "$or" }
        switch fields.first {
        case "awsRegion": return inPattern(text, keys: ["region"])
        case "eventSourceARN": return generalized(text)
        case "body" where hasEvents: return inPattern(text, keys: Array(fields.dropFirst()))
        default: return nil
        }
    }

    /// A string in the input of an operation that a schedule calls.
    func inRequest(_ text: String, keys: [String]) -> TemplateText? {
        if keys == ["QueueUrl"] { return ResourceAddress(queueURL: text, at: site).map(url) }
        let key: String = keys.last?.lowercased() ?? ""
        return ["arn", "name", "resources"].contains(where: key.hasSuffix) ? generalized(text) : nil
    }
}
