import AccessPolicy
import EventModel
import SansIO
import StackTemplates
import TemplateTree

extension ResourceSchema {
    /// What Busbar cannot do with a property.
    package struct Remark: Equatable, Sendable {
        /// Without the indexes of lists, such as `Targets.EcsParameters`.
        package var path: String
        package var line: Int
        package var reason: String
    }

    package struct Findings: Sendable {
        /// Converted to their shapes, with the secret ones marked, and without the unsupported ones.
        package var properties: StackValue
        package var errors: [TemplateError]
        package var unsupported: [Remark]
        /// The properties that are deployed and have no effect.
        package var notes: [Remark]
    }

    /// Finds all mistakes in the properties of a resource. Unknown parts pass. No message quotes a value.
    package func check(_ given: StackValue) -> Findings {
        var check: PropertyCheck = PropertyCheck(type: type)
        let empty: StackValue = StackValue(line: given.line, .mapping([]))
        let checked: StackValue = check.value(given.isNull ? empty : given, as: .object(properties), at: "")
        let errors: [TemplateError] =
            check.errors + checked.secrecyErrors(in: naming.map { [$0.property] } ?? []) + nameErrors(in: checked)
            + tagErrors(in: checked)
        return Findings(properties: checked, errors: errors, unsupported: check.unsupported, notes: check.notes)
    }

    private func nameErrors(in properties: StackValue) -> [TemplateError] {
        guard let naming, let name = properties[naming.property], let text = name.publicText else { return [] }
        guard (1...naming.maximumLength).contains(text.utf8.count) else {
            return [name.error("\(naming.property) must have 1 to \(naming.maximumLength) characters")]
        }
        guard let signs = signsOfNames else { return [] }
        let isFIFO: Bool = type == "AWS::SQS::Queue" && text.hasSuffix(".fifo")
        let isValid: Bool = text.dropLast(isFIFO ? ".fifo".count : 0).allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || signs.contains($0))
        }
        return isValid ? [] : [name.error("\(naming.property) can have only letters, digits and these signs: \(signs)")]
    }

    /// What a name can have besides letters and digits. Nil if the type checks that itself, or its service allows nearly anything.
    private var signsOfNames: String? {
        switch type {
        case "AWS::SQS::Queue", "AWS::Lambda::Function", "AWS::Lambda::Alias", "AWS::Logs::DeliverySource",
            "AWS::Logs::DeliveryDestination":
            "-_"
        case "AWS::Events::EventBus": "-_./"
        case "AWS::Events::Rule", "AWS::Events::Archive", "AWS::Events::Connection", "AWS::Events::ApiDestination",
            "AWS::Scheduler::Schedule", "AWS::Scheduler::ScheduleGroup", "AWS::Pipes::Pipe", "AWS::Lambda::Permission",
            "AWS::EventsV2::EventBus", "AWS::EventsV2::Subscriber":
            "-_."
        case "AWS::Logs::LogGroup": "-_./#"
        case "AWS::KMS::Alias": "-_/:"
        default: type.hasBytePrefix("AWS::IAM::") ? "-_.+=,@" : nil
        }
    }
}

/// One pass over the properties of a resource.
private struct PropertyCheck {
    let type: String
    var errors: [TemplateError] = []
    var unsupported: [ResourceSchema.Remark] = []
    var notes: [ResourceSchema.Remark] = []

    /// Longer names are no typing mistakes, and would be slow to compare.
    private static let maximumQuotedName: Int = 80

    mutating func value(_ given: StackValue, as shape: PropertyShape, at path: String) -> StackValue {
        var result: StackValue = given
        if case .secret = shape { result.isSecret = true }
        if case .document = shape, let outline = given.outline, let parsed = JSONObject(untrusted: Array(outline.utf8))
        {
            // The plan needs the statements of a policy before the resources in it exist.
            if let key = JSONValue.object(parsed).repeatedKey, !key.contains(StackValue.gap) {
                errors.append(given.error("\(path) has a key twice: \(key.prefix(Self.maximumQuotedName))"))
            }
            return Self.spellingEffects(in: StackValue(outlined: .object(parsed), line: given.line), at: path)
        }
        guard given.content != .unknown else { return result }
        switch shape {
        case .any, .unsupported:
            break
        case .text, .secret, .integer, .boolean:
            guard let scalar = given.text.flatMap(shape.scalar) else { return mistyped(result, shape, at: path) }
            result.content = .scalar(scalar)
        case .document, .pattern:
            return Self.spellingEffects(in: document(given, as: shape, at: path), at: path)
        case .list(let element):
            guard let elements = given.list else { return mistyped(given, shape, at: path) }
            result.content = .list(elements.map { value($0, as: element, at: path) })
        case .map(let element):
            guard var members = given.members else { return mistyped(given, shape, at: path) }
            for index in members.indices { members[index].value = value(members[index].value, as: element, at: path) }
            result.content = .mapping(members)
        case .object(let rules):
            guard let members = given.members else { return mistyped(given, shape, at: path) }
            let present: [StackValue.Member] = members.filter { !$0.value.isNull }
            for rule in rules where rule.isRequired && !present.contains(where: { $0.key == rule.name }) {
                errors.append(given.error("\(path.isEmpty ? type : path) needs the property \(rule.name)"))
            }
            result.content = .mapping(present.compactMap { member($0, among: rules, in: path) })
        }
        return result
    }

    /// Nil if the member is left out.
    private mutating func member(_ given: StackValue.Member, among rules: [PropertyRule], in parent: String)
        -> StackValue.Member?
    {
        guard let rule = rules.first(where: { TextKey($0.name) == TextKey(given.key) }) else {
            errors.append(given.value.error(unknown(given.key, among: rules, in: parent)))
            return nil
        }
        let path: String = parent.isEmpty ? rule.name : "\(parent).\(rule.name)"
        let line: Int = given.value.line
        let isDefault: Bool = rule.defaultValue != nil && given.value.text == rule.defaultValue?.spelling
        switch rule.shape {
        case .unsupported(let reason):
            if !isDefault, given.value.json?.isBlank != true {
                unsupported.append(ResourceSchema.Remark(path: path, line: line, reason: reason))
            }
            return nil
        case .document, .pattern:
            if !rule.isRequired, given.value.text == "" { return nil }
        default:
            break
        }
        if let reason = rule.ignored, !isDefault, rule.ignoredValue == nil || rule.ignoredValue == given.value.text {
            notes.append(ResourceSchema.Remark(path: path, line: line, reason: reason))
        }
        let checked: StackValue = value(given.value, as: rule.shape, at: path)
        switch rule.allowed {
        case .oneOf(let texts):
            if let text = checked.text, !texts.contains(where: { TextKey($0) == TextKey(text) }) {
                errors.append(checked.error("\(path) must be one of \(texts.joined(separator: ", "))"))
            }
        case .range(let range):
            if let number = checked.json?.integer, !range.contains(number) {
                errors.append(checked.error("\(path) must be from \(range.lowerBound) to \(range.upperBound)"))
            }
        case nil:
            break
        }
        return StackValue.Member(key: rule.name, value: checked)
    }

    private func unknown(_ name: String, among rules: [PropertyRule], in parent: String) -> String {
        let shown: String = String(decoding: name.utf8.prefix(Self.maximumQuotedName), as: UTF8.self)
        let hint: String? = Suggestion.closest(to: shown, among: rules.map(\.name))
        return "\(parent.isEmpty ? type : parent) has no property \(shown)"
            + (hint.map { ". Did you mean \($0)?" } ?? "")
    }

    private mutating func document(_ given: StackValue, as shape: PropertyShape, at path: String) -> StackValue {
        if given.members != nil {
            guard case .pattern = shape else { return Self.quotingPrincipals(in: given) }
            guard given.containsSecret else { return given }
            return StackValue(line: given.line, given.json.map(StackValue.Content.scalar) ?? .unknown, isSecret: true)
        }
        guard let text = given.text else { return mistyped(given, shape, at: path) }
        do throws(JSONError) {
            let parsed: JSONValue = try JSONValue(parsing: text)
            guard parsed.object != nil else { return mistyped(given, shape, at: path) }
            if case .document = shape, let key = parsed.repeatedKey {
                errors.append(
                    given.error(
                        "\(path) has a key twice\(given.isSecret ? "" : ": \(key.prefix(Self.maximumQuotedName))")"
                    )
                )
            }
            // The record would not show which statements are the stack's, or whether one is a Deny.
            if given.isSecret, parsed.object?["Statement"] != nil || parsed.object?["Effect"] != nil {
                errors.append(
                    given.error("\(path) has a secret, so it must be written as an object, not as JSON text")
                )
            }
            // Any part of the text may be the secret, also a key, so the document stays in one piece.
            return given.isSecret
                ? StackValue(line: given.line, .scalar(parsed), isSecret: true) : StackValue(parsed, line: given.line)
        } catch {
            errors.append(given.error("\(path) is not JSON: \(error.reason.rawValue) at byte \(error.offset)"))
            return given
        }
    }

    /// A trust policy may have its effects in any letter case, and IAM returns the usual one.
    private static func spellingEffects(in document: StackValue, at path: String) -> StackValue {
        guard path == "AssumeRolePolicyDocument", var statements = document["Statement"] else { return document }
        func spelled(_ statement: StackValue) -> StackValue {
            guard var effect = statement["Effect"],
                let usual = effect.text.flatMap({ PolicyStatement.Effect($0, in: .trust) })
            else { return statement }
            effect.content = .scalar(.string(usual.rawValue))
            return statement.setting("Effect", to: effect)
        }
        statements.content = statements.list.map { .list($0.map(spelled)) } ?? spelled(statements).content
        return document.setting("Statement", to: statements)
    }

    /// YAML takes an account without quotes for a number, which a policy cannot have as a principal or a `Sid`.
    private static func quotingPrincipals(in value: StackValue, isText: Bool = false) -> StackValue {
        var result: StackValue = value
        switch value.content {
        case .scalar(.number(let digits)) where isText:
            result.content = .scalar(.string(digits))
        case .list(let elements):
            result.content = .list(elements.map { quotingPrincipals(in: $0, isText: isText) })
        case .mapping(var members):
            for index in members.indices {
                let holdsText: Bool = isText || ["NotPrincipal", "Principal", "Sid"].contains(members[index].key)
                members[index].value = quotingPrincipals(in: members[index].value, isText: holdsText)
            }
            result.content = .mapping(members)
        default:
            break
        }
        return result
    }

    private mutating func mistyped(_ given: StackValue, _ shape: PropertyShape, at path: String) -> StackValue {
        let expected: String =
            switch shape {
            case .text, .secret, .any, .unsupported: "a string"
            case .integer: "a whole number"
            case .boolean: "true or false"
            case .document, .pattern: "an object, or its JSON text"
            case .list: "a list"
            case .map, .object: "an object"
            }
        errors.append(given.error("\(path.isEmpty ? "Properties" : path): expected \(expected)"))
        return given
    }
}

extension PropertyShape {
    /// The scalar of this shape that a text spells.
    func scalar(_ text: String) -> JSONValue? {
        switch self {
        case .integer: JSONValue.number(text).integer.map { JSONValue.integer($0) }
        case .boolean: Bool(text.lowercased()).map(JSONValue.bool)
        default: .string(text)
        }
    }
}

extension JSONValue {
    /// Only one of its values would be deployed.
    fileprivate var repeatedKey: String? {
        var keys: Set<TextKey> = []
        if let member = object?.members.first(where: { !keys.insert(TextKey($0.key)).inserted }) { return member.key }
        return (array ?? object?.members.map(\.value) ?? []).compactMap(\.repeatedKey).first
    }
}
