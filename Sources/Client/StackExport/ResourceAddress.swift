import EventModel
import SansIO
import StackResources

/// Names a resource of the exported account and region.
struct ResourceAddress: Hashable, Comparable {
    let kind: ResourceKind
    @TextKey var name: String
    /// The bus of a rule or a statement, the group of a schedule, or the path of a managed policy.
    @TextKey var parent: String

    init(_ kind: ResourceKind, _ name: String, in parent: String = "") {
        self.kind = kind
        self.name = name
        self.parent = parent
    }

    /// Nil for an ARN of another account, region or service, and for one with wildcards.
    init?(arn text: String, at site: ResourceSite) {
        guard let arn = ARN(text), arn.account == site.account, arn.region == site.region || arn.region.isEmpty else {
            return nil
        }
        let isLog: Bool = arn.service == "logs"
        let parts: [String] = arn.resource.split(separator: isLog ? ":" : "/").map(String.init)
        guard let head = parts.first, let last = parts.last, parts.count > 1 || arn.service == "sqs" else { return nil }
        let between: String = parts.dropFirst().dropLast().joined(separator: "/")
        switch arn.service == "sqs" ? "queue" : "\(arn.service) \(head)" {
        case "queue": self.init(.queue, arn.resource)
        case "events api-destination": self.init(.destination, parts[1])
        case "events archive": self.init(.archive, last)
        case "events connection": self.init(.connection, parts[1])
        case "events event-bus": self.init(.bus, parts.dropFirst().joined(separator: "/"))
        case "events event-busv2": self.init(.retainedBus, parts[1])
        case "events subscriber": self.init(.subscriber, parts[1])
        case "events rule": self.init(.rule, last, in: between.isEmpty ? "default" : between)
        case "iam policy": self.init(.managedPolicy, last, in: between.isEmpty ? "/" : "/\(between)/")
        case "iam role": self.init(.role, last)
        case "logs log-group": self.init(.logGroup, parts[1])
        case "pipes pipe": self.init(.pipe, last)
        case "scheduler schedule": self.init(.schedule, last, in: between)
        case "scheduler schedule-group": self.init(.scheduleGroup, last)
        case "sts assumed-role": self.init(.role, parts[1])
        default: return nil
        }
        if (parent + name).utf8.contains(where: "*?$:".utf8.contains) { return nil }
    }

    static func < (left: ResourceAddress, right: ResourceAddress) -> Bool {
        guard left.kind == right.kind else { return left.kind.rawValue < right.kind.rawValue }
        guard left._parent == right._parent else { return left._parent < right._parent }
        return left._name < right._name
    }

    /// Every account has it.
    var isDefault: Bool { (kind == .bus || kind == .scheduleGroup) && name == "default" }

    /// The bus or the group that has the resource.
    var container: ResourceAddress? {
        switch kind {
        case .busStatement, .rule: ResourceAddress(.bus, parent)
        case .schedule: ResourceAddress(.scheduleGroup, parent)
        default: nil
        }
    }

    /// Such as `rule shop/orders`.
    var title: String {
        "\(kind.names.noun) " + (container?.isDefault == false ? "\(parent)/\(name)" : name)
    }

    /// The properties by which its type finds it.
    var key: JSONObject {
        var key: JSONObject = JSONObject()
        if let naming = kind.type.schema.naming { key[naming.property] = .string(name) }
        if let property = kind.names.parent { key[property] = .string(parent) }
        return key
    }

    /// It depends only on the address, so a later export updates the same resources of a stack.
    var logicalID: String { kind.names.prefix + stem }

    /// The name in letters and digits. A hash tells names apart that would otherwise get the same stem.
    var stem: String {
        let names: [String] = container?.isDefault == false ? [name, parent] : [name]
        let words: String = names.map(Self.capitalized).joined(separator: "On")
        guard words.utf8.count > Self.longestStem || !names.allSatisfy(Self.isPlain) else { return words }
        // FNV-1a
        let hash: UInt32 = "\(parent) \(name)".utf8.reduce(2_166_136_261) { ($0 ^ UInt32($1)) &* 16_777_619 }
        let digits: String = String(hash | 0x1000_0000, radix: 16, uppercase: true)
        return String(words.prefix(Self.longestStem)) + String(digits.suffix(6))
    }

    private static let longestStem: Int = 100

    /// `order-events.fifo` becomes `OrderEventsFifo`.
    static func capitalized(_ text: String) -> String {
        let words: [Substring] = text.split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        return words.map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()
    }

    /// Whether the name can be told from its capitalized form.
    private static func isPlain(_ name: String) -> Bool {
        name.split(separator: "-", omittingEmptySubsequences: false).allSatisfy { (word: Substring) -> Bool in
            word != "on" && word.first?.isLetter == true
                && word.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber) }
        }
    }
}
