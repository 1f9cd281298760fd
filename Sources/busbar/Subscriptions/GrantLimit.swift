import AccessPolicy
import EventModel
import EventPattern
import SansIO

/// One condition of a Deny that limits a grant. The console's `subscriptions/limits.js` edits the same statements.
struct GrantLimit: Equatable {
    /// The operators of the conditions. A grant can have one limit of each form.
    enum Form: String, CaseIterable {
        case only = "StringNotEquals"
        case hide = "StringLike"
        case show = "StringNotLike"

        var key: String { self == .only ? "busbar:EventPattern" : "busbar:Member" }
    }

    let form: Form
    /// As the policy has them.
    let values: [String]

    init(_ form: Form, stored values: [String]) {
        self.form = form
        self.values = values
    }

    init(_ form: Form, _ texts: [String]) { self.init(form, stored: texts.map { $0.replacing("${", with: "${$}{") }) }

    /// Nil without fields.
    init?(_ form: Form, fields: [String]) {
        guard !fields.isEmpty else { return nil }
        self.init(form, fields.withoutRepeats)
    }

    /// The first limit in the conditions of a statement.
    init?(statement: JSONValue) {
        let found: [(Form, JSONValue)] = Form.allCases.compactMap { form in
            statement.object?["Condition"]?.object?[form.rawValue]?.object?[form.key].map { (form, $0) }
        }
        guard let (form, list) = found.first else { return nil }
        self.init(form, stored: list.elements.compactMap(\.string))
    }

    static func == (left: GrantLimit, right: GrantLimit) -> Bool {
        left.form == right.form && left.values.elementsEqual(right.values) { TextKey($0) == TextKey($1) }
    }

    var condition: JSONObject { [form.rawValue: .object([form.key: .strings(values)])] }

    /// Its patterns or fields, as a person writes them.
    var names: [String] {
        texts.filter { form != .show || !$0.hasSuffix(".*") || !texts.has(String($0.dropLast(2))) }
    }

    /// One line for a person.
    var summary: String {
        let list: String = names.joined(separator: ", ")
        return switch form {
        case .only: "only the events that match \(list)"
        case .hide: "all fields except \(list)"
        case .show: "only the fields \(list)"
        }
    }

    private var texts: [String] { values.map { $0.replacing("${$}", with: "$") } }

    /// Whether nothing of a field gets through.
    func withholds(_ field: FieldPath) -> Bool {
        let listed: EventLimit.Fields = .init(like: values)
        return switch form {
        case .only: false
        case .hide: field.hiddenValues.contains(where: listed.reaches)
        case .show: !field.hiddenValues.contains { listed.reaches($0) || listed.leads(through: Array($0.utf8)) }
        }
    }

    /// Whether this list of shown fields plainly includes all that one name of another list does.
    func shows(_ name: String, of other: GrantLimit) -> Bool {
        other.texts.filter([name, name + ".*"].has).allSatisfy { text in
            // A ? matches the character *, but not all that this stands for.
            let usable: [String] = values.filter { !$0.contains("?") || !text.contains("*") }
            return texts.has(text) || EventLimit.Fields(like: usable).lists(Array(text.utf8))
        }
    }

    /// Whether every event that matches this pattern plainly matches another one.
    func implies(_ other: GrantLimit) -> Bool {
        guard self != other else { return true }
        guard let own = branches, let wider = other.branches else { return false }
        return own.allSatisfy { branch in
            wider.contains { conditions in
                conditions.allSatisfy { needed in
                    branch.contains { $0.path == needed.path && $0.alternatives.isSubset(of: needed.alternatives) }
                }
            }
        }
    }

    private typealias Branch = [(path: [UInt8], alternatives: Set<ValueMatcher>)]

    /// Nil if a pattern is not valid today.
    private var branches: [Branch]? {
        var all: [Branch] = []
        for text in texts {
            guard case .success(let pattern) = Result(catching: { try Pattern.parse(text) }) else { return nil }
            let conditions: Branch = pattern.conditions.map { (pattern.paths[$0.path], Set($0.alternatives)) }
            all += pattern.branches.map { $0.conditions.map { conditions[Int($0)] } }
        }
        return all
    }
}

extension [GrantLimit] {
    /// One line for a person about limits that hold together; nil without any.
    var summary: String? {
        let hidden: [String] = filter { $0.form == .hide }.flatMap(\.names)
        let hasList: Bool = contains { $0.form == .show }
        let forms: [GrantLimit.Form] = [.only, hasList ? .show : .hide]
        let parts: [String] = forms.flatMap { form in filter { $0.form == form }.map(\.summary) }
        let exception: String = hasList && !hidden.isEmpty ? ", but never \(hidden.joined(separator: ", "))" : ""
        return isEmpty ? nil : parts.joined(separator: ", and ") + exception
    }
}
