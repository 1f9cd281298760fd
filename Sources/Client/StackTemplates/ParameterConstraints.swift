import SansIO
import TemplateTree

/// What a parameter demands of its value, or of each element of a list.
struct ParameterConstraints: Sendable {
    private struct Bound: Sendable {
        var number: Double
        var text: String
    }

    /// A pattern with syntax that Busbar cannot check.
    private(set) var unsupported: TemplateError?
    private var isNumber: Bool = false
    private var allowedValues: [String]?
    private var allowedKeys: Set<TextKey> = []
    private var allowedNumbers: Set<Double> = []
    private var pattern: AllowedPattern?
    private var minimumLength: Bound?
    private var maximumLength: Bound?
    private var minimum: Bound?
    private var maximum: Bound?
    private var explanation: String?

    init() {}

    init(_ node: TemplateNode, type: String, _ mistakes: inout Mistakes) {
        isNumber = type == "Number" || type == "List<Number>"
        explanation = mistakes.text("ConstraintDescription", in: node)
        minimumLength = Self.bound("MinLength", in: node, &mistakes)
        maximumLength = Self.bound("MaxLength", in: node, &mistakes)
        minimum = Self.bound("MinValue", in: node, &mistakes)
        maximum = Self.bound("MaxValue", in: node, &mistakes)
        if !isNumber, let bound = node["MinValue"] ?? node["MaxValue"] {
            mistakes.add(bound, "MinValue and MaxValue need the type Number")
        }
        if let allowed = node["AllowedValues"] {
            let texts: [String] = allowed.list?.compactMap(\.text) ?? []
            if texts.count != allowed.list?.count { mistakes.add(allowed, "AllowedValues must be a list of strings") }
            allowedValues = texts
            allowedKeys = Set(texts.map { TextKey($0) })
            allowedNumbers = Set(texts.compactMap(Self.number))
        }
        guard let source = mistakes.text("AllowedPattern", in: node), let place = node["AllowedPattern"] else { return }
        do throws(PatternReader.Failure) {
            pattern = try AllowedPattern(source)
        } catch {
            switch error {
            case .malformed(let reason): mistakes.add(place, "AllowedPattern is not a regular expression: \(reason)")
            case .unsupported(let syntax): unsupported = place.error("AllowedPattern with \(syntax) is not supported")
            }
        }
    }

    /// The demand that a text does not meet. It quotes neither the text nor the allowed values of a secret.
    func violation(by text: String, isSecret: Bool, steps: inout Int) -> String? {
        guard let demand = demand(on: text, isSecret: isSecret, steps: &steps) else { return nil }
        return explanation.map { "\(demand) (\($0))" } ?? demand
    }

    private func demand(on text: String, isSecret: Bool, steps: inout Int) -> String? {
        let number: Double? = isNumber ? Self.number(text) : nil
        if isNumber, number == nil { return "it must be a number" }
        if let number, let minimum, number < minimum.number { return "it must be at least \(minimum.text)" }
        if let number, let maximum, number > maximum.number { return "it must be at most \(maximum.text)" }
        let length: Double = Double(text.unicodeScalars.count)
        if let minimumLength, length < minimumLength.number {
            return "its length must be at least \(minimumLength.text)"
        }
        if let maximumLength, length > maximumLength.number {
            return "its length must be at most \(maximumLength.text)"
        }
        if let allowedValues, !allowedKeys.contains(TextKey(text)), number.map(allowedNumbers.contains) != true {
            guard !isSecret, allowedValues.count <= 20 else { return "it must be one of the AllowedValues" }
            return "it must be one of \(allowedValues.map(Mistakes.quote).joined(separator: ", "))"
        }
        guard let pattern else { return nil }
        guard let matches = pattern.matches(text, steps: &steps) else {
            return "its AllowedPattern takes too long to check"
        }
        if matches { return nil }
        return "it must match \(isSecret ? "the AllowedPattern" : Mistakes.quote(pattern.source))"
    }

    private static func bound(_ key: String, in node: TemplateNode, _ mistakes: inout Mistakes) -> Bound? {
        guard let text = mistakes.text(key, in: node) else { return nil }
        guard let number = number(text) else {
            mistakes.add(node[key] ?? node, "\(key) must be a number")
            return nil
        }
        return Bound(number: number, text: text)
    }

    /// `Double` alone would also read `nan` and hexadecimal digits.
    private static func number(_ text: String) -> Double? {
        guard text.utf8.allSatisfy({ "0123456789+-.eE".utf8.contains($0) }) else { return nil }
        return Double(text).flatMap { $0.isFinite ? $0 : nil }
    }
}
