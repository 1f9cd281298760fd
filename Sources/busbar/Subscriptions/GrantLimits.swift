import ArgumentParser
import EventModel
import EventPattern
import SansIO
import StackCalls

/// The options that choose what a grant on a retained bus includes.
struct GrantLimitOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Share only the events that match this event pattern.", valueName: "json"))
    var pattern: String?
    @Option(help: ArgumentHelp("Remove a field, such as detail.customer.email. Can be repeated.", valueName: "field"))
    var hide: [String] = []
    @Option(
        help: ArgumentHelp(
            "Share only this field, such as detail.total. Can be repeated. Unlike --hide, it is safe when fields are renamed or added.",
            valueName: "field"
        )
    )
    var show: [String] = []
    @Flag(help: "Remove the pattern and the list of fields that the grant has.")
    var everything: Bool = false

    var isGiven: Bool { pattern != nil || !hide.isEmpty || !show.isEmpty }

    func validate() throws {
        guard hide.isEmpty || show.isEmpty else { throw ValidationError("Give either --hide or --show.") }
        guard !everything || !isGiven else {
            throw ValidationError("--everything cannot be combined with --pattern, --hide or --show.")
        }
        _ = try fields()
    }

    /// What the options change. A part that they do not name stays as it is.
    func changes() throws -> [GrantLimit.Part: GrantLimit?] {
        if everything { return [.events: nil, .fields: nil] }
        var changes: [GrantLimit.Part: GrantLimit?] = [:]
        if let pattern { changes[.events] = GrantLimit(.only, [try SubscriptionCommand.Create.compact(pattern)]) }
        let names: [String] = try fields()
        if !hide.isEmpty { changes[.fields] = GrantLimit(.hide, names) }
        if !show.isEmpty {
            changes[.fields] = GrantLimit(.show, names.flatMap { $0.last == "*" ? [$0] : [$0, $0 + ".*"] })
        }
        return changes
    }

    /// Likely mistakes, which would hide nothing or everything.
    func warnings() throws -> [String] {
        let frame: [String] = ["version", "id", "detail-type", "source", "account", "time", "region"]
        return try fields().compactMap { name in
            if name.contains(/^(Data|Metadata)\./) {
                return hide.isEmpty
                    ? "\(name) is taken as it is. Write a field without Data, and metadata as @metadata.KEY." : nil
            }
            if frame.contains(name) {
                return hide.isEmpty
                    ? nil : "An event of PutEvents cannot lose its \(name), so this grant includes only raw events."
            }
            let top: Substring = name.prefix { $0 != "." }
            guard !["detail", "resources", "@metadata", "@group"].contains(top), !top.contains("*") else { return nil }
            return "Only raw events can have the field \(name). For the events of PutEvents, write detail.\(name)."
        }
    }

    /// Warns of each field that no event in the catalog of the bus has.
    func compare(withEventsOf bus: String, _ calls: SubscriptionCalls) throws {
        let names: [String] = try fields().filter { !$0.contains(/^@|^(Data|Metadata)\.|[*?]/) }
        guard !names.isEmpty else { return }
        let types: [JSONObject]
        do throws(CallFailure) {
            types = try calls.caller.call(.inspect, "DescribeCatalog", ["bus": .string(bus)]).objects("types")
        } catch {
            return calls.warn("The fields were not compared with recent events: \(error.message)")
        }
        let paths: [[Substring]] = types.flatMap { $0.objects("fields") }.compactMap {
            $0["path"]?.string?.replacing("[]", with: "").split(separator: ".")
        }
        for name in names where !paths.isEmpty {
            let keys: [Substring] = name.split(separator: ".")
            guard !paths.contains(where: { $0.starts(with: keys) { $0 == $1 || $0 == "*" } }) else { continue }
            calls.warn("No recent event has the field \(name). Check its spelling with `busbar bus catalog`.")
        }
    }

    /// Also takes lists with commas, and the spellings of input paths and of notices.
    private func fields() throws -> [String] {
        var names: [String] = []
        for given in (hide + show).flatMap({ $0.split(separator: ",", omittingEmptySubsequences: false) }) {
            let name: String = String(
                given.replacing(/^\s*(\$\.|\$events\.)?|\[\*?\]|\s+$/, with: "").replacing(
                    /^Data\.(?=(detail|resources)(\.|$))/,
                    with: ""
                )
            )
            guard !name.isEmpty, name.last != ".", !name.contains(/\[\d+\]/) else {
                throw ValidationError(
                    "'\(given)' is no field. Write it like detail.items.price: the elements of an array have its path."
                )
            }
            // A raw event can have a key Data itself, so both readings are hidden.
            let meant: String = name.replacing(/^Metadata\./, with: "@metadata.").replacing(/^Data\./, with: "")
            for one in hide.isEmpty ? [name] : [meant, name] where !names.contains(one) { names.append(one) }
        }
        return names
    }
}

/// One condition of a Deny that limits a grant. The console's `subscriptions/limits.js` edits the same statements.
struct GrantLimit: Equatable {
    enum Part: CaseIterable {
        case events, fields
    }

    /// The operators of the conditions.
    enum Form: String, CaseIterable {
        case only = "StringNotEquals"
        case hide = "StringLike"
        case show = "StringNotLike"

        var key: String { self == .only ? "busbar:EventPattern" : "busbar:Member" }
    }

    let form: Form
    /// As the policy has them.
    let values: [String]

    init(_ form: Form, _ texts: [String]) {
        (self.form, values) = (form, texts.map { $0.replacing("${", with: "${$}{") })
    }

    /// The first limit in the conditions of a statement.
    init?(statement: JSONValue) {
        let found: [(Form, JSONValue)] = Form.allCases.compactMap { form in
            statement.object?["Condition"]?.object?[form.rawValue]?.object?[form.key].map { (form, $0) }
        }
        guard let (form, list) = found.first else { return nil }
        (self.form, values) = (form, list.elements.compactMap(\.string))
    }

    var part: Part { form == .only ? .events : .fields }
    var condition: JSONObject { [form.rawValue: .object([form.key: .strings(values)])] }

    /// One line for a person.
    var summary: String {
        let names: [String] = values.filter { !$0.hasSuffix(".*") || !values.contains(String($0.dropLast(2))) }
        let list: String = names.joined(separator: ", ").replacing("${$}", with: "$")
        return switch form {
        case .only: "only the events that match \(list)"
        case .hide: "all fields except \(list)"
        case .show: "only the fields \(list)"
        }
    }
}

/// The statements that limit the grants of accounts, or those of organizations. Grantees with the same limit share one.
struct GrantLimits {
    private static let prefix: String = "BusbarLimit"

    let kind: SubscriberGrant.Kind
    /// The ARN of the bus.
    let bus: String

    func limits(of id: String, in policy: EditedPolicy) -> [GrantLimit] {
        policy.statements.filter { members(of: $0).contains(id) }.compactMap(GrantLimit.init(statement:))
    }

    /// The limits of statements that a restore or a person has written, as far as they may apply to a grantee.
    func foreignLimits(of id: String, in policy: EditedPolicy) -> [(sid: String?, limit: GrantLimit)] {
        policy.statements.compactMap { statement in
            let sid: String? = statement.object?["Sid"]?.string
            let principals: String = statement.object?["Principal"]?.text ?? "*"
            guard sid?.hasBytePrefix(Self.prefix) != true, statement.object?["Effect"] == "Deny",
                principals.contains(id) || principals.contains("*")
            else { return nil }
            return GrantLimit(statement: statement).map { (sid, $0) }
        }
    }

    /// Replaces one part of a grantee's limits. Returns whether the policy has changed.
    func set(_ limit: GrantLimit?, as part: GrantLimit.Part, of id: String, in policy: inout EditedPolicy)
        throws(AdvisedFailure) -> Bool
    {
        guard limits(of: id, in: policy).filter({ $0.part == part }) != [limit].compactMap(\.self) else { return false }
        var (statements, missing): ([JSONValue], GrantLimit?) = ([], limit)
        for present in policy.statements {
            let listed: [String] = members(of: present)
            guard let own = GrantLimit(statement: present), own.part == part, let sid = present.object?["Sid"]?.string,
                listed.contains(id) || own == missing && !listed.isEmpty
            else {
                statements.append(present)
                continue
            }
            guard present.isEquivalent(to: statement(sid, own, for: listed)) else {
                throw AdvisedFailure(
                    "The statement \(sid) in the policy has been edited, so this command does not change it.",
                    "Edit it with PutResourcePolicy or in the console, or give it another Sid and repeat the command."
                )
            }
            let wanted: [String] = listed.filter { $0 != id } + (own == missing ? [id] : [])
            if own == missing { missing = nil }
            if !wanted.isEmpty { statements.append(statement(sid, own, for: wanted)) }
        }
        if let missing {
            let used: Set<String> = Set(statements.compactMap { $0.object?["Sid"]?.string })
            var number: Int = 1
            while used.contains("\(Self.prefix)\(number)") { number += 1 }
            statements.append(statement("\(Self.prefix)\(number)", missing, for: [id]))
        }
        policy.statements = statements
        return true
    }

    private func members(of statement: JSONValue) -> [String] {
        statement.object?["Sid"]?.string?.hasBytePrefix(Self.prefix) == true ? kind.members(of: statement) : []
    }

    private func statement(_ sid: String, _ limit: GrantLimit, for members: [String]) -> JSONValue {
        var condition: JSONObject = limit.condition
        if kind == .organization { condition["StringEquals"] = .object(["aws:PrincipalOrgID": .strings(members)]) }
        return .object([
            "Sid": .string(sid), "Effect": "Deny", "Principal": kind.principal(of: members),
            "Action": "events:CreateSubscriber", "Resource": .string(bus), "Condition": .object(condition),
        ])
    }
}
